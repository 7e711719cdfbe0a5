# Values for production: helm install -f values-production.yaml. README.md has the steps, and values.yaml describes all values.

# Clients need a certificate from the authority in this secret, which you create first. The plain port is closed.
clientTls:
  existingSecret: quorate-clients

# Only the release's namespace and those with these labels reach the members.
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

# A member that uses no more memory than it has requested is among the last pods that a full node evicts.
resources:
  requests: { memory: 1Gi }
  limits: { memory: 1Gi }

backup:
  schedule: "0 * * * *"
