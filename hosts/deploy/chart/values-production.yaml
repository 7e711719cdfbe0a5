# Production values: helm install -f values-production.yaml. See README.md for the steps and values.yaml for all values.

# Clients need a certificate issued by the CA in this secret, which you must create first. The plaintext port is closed.
clientTls:
  existingSecret: quorate-clients

# Only the release's namespace and those with these labels can reach the members.
networkPolicy:
  enabled: true
  clients:
    - podSelector: {}
    - namespaceSelector:
        matchLabels: { quorate-client: "true" }
  metrics:
    - podSelector: {}
    - namespaceSelector:
        matchLabels: { quorate-metrics: "true" }

# The three members need three nodes.
podAntiAffinity: required

# A member that stays within its memory request is among the last pods to be evicted under memory pressure.
resources:
  requests: { memory: 1Gi }
  limits: { memory: 1Gi }

backup:
  schedule: "0 * * * *"
