# With these values, every pod of the cluster can read and change the data. For production, start from values-production.yaml.

# The number of voters. Three survive the loss of one, five the loss of two. helm upgrade can change it.
members: 3

image:
  repository: quorate
  tag: ""   # the chart's appVersion
  pullSecrets: []

# Members talk to each other over TLS. Without a secret of yours, the chart makes an authority and a certificate.
peerTls:
  existingSecret: ""

# Without a secret, members serve every client on the plain port 2181. With a secret, they close that port, and serve TLS on port 2281 to
# clients that have a certificate from its authority.
clientTls:
  existingSecret: ""
  # only: false   # keeps the plain port open beside TLS, while you move your clients

# More keys of zoo.cfg, such as maxClientCnxns: 0.
config: {}

# Secrets with files that those keys name. Each is mounted at /secrets/NAME.
secrets: []

storage:
  size: 10Gi
  className: ""   # the cluster's default

# The server derives its limits from the limit on memory.
resources:
  requests: { cpu: 250m, memory: 512Mi }
  limits: { memory: 1Gi }

backup:
  schedule: ""   # as in cron, such as "0 * * * *"; no backups if it is empty
  keep: 24       # the number of backups to keep
  member: 0      # the number of the pod on whose node backups are made and restored
  # The volume claim for the backups. Without one of yours, the chart makes NAME-backups, and never deletes it.
  existingClaim: ""
  storage:
    size: 10Gi
    className: ""

# The name of a file in the volume of the backups. It replaces all data, once: in the Helm command that first names it.
restore: ""

# Overrules the chart's refusals for the revision with this number, which the refusal names. Later upgrades are checked again.
force: 0

# The pause between two restarts of an upgrade. It outlasts the 30 s for which many clusters cache the former address of a pod.
minReadySeconds: 35

# Only members may reach the peer port. The lists are the "from" of a NetworkPolicy. An empty list admits the release's namespace only.
networkPolicy:
  enabled: false
  clients: []
  metrics: []

# Members prefer different nodes and zones. With "required", two members never share a node.
podAntiAffinity: preferred

# The values from here on also apply to the chart's jobs. If your cluster assigns ids and levels, set them to null.
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  seccompProfile: { type: RuntimeDefault }
  # Jobs mount the volume of a running member. These two keep Kubernetes from changing the modes and labels of its files then.
  fsGroupChangePolicy: OnRootMismatch
  seLinuxOptions: { level: "s0:c218,c288" }

priorityClassName: ""
podLabels: {}
podAnnotations: {}
nodeSelector: {}
tolerations: []
