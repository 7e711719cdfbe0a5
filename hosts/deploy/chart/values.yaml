# With these defaults, any pod in the Kubernetes cluster can read and modify the data. For production, start from values-production.yaml.

# Number of voters. Three tolerate one failure; five tolerate two. Can be changed with helm upgrade.
members: 3

image:
  repository: quorate
  tag: ""   # defaults to the chart's appVersion
  pullSecrets: []

# Members communicate over TLS. Unless you provide a secret, the chart generates a CA and a certificate.
peerTls:
  existingSecret: ""

# Without a secret, members accept any client on plaintext port 2181. With a secret, they close that port and serve TLS on port 2281 to
# clients with a certificate issued by its CA.
clientTls:
  existingSecret: ""
  # only: false   # keeps the plaintext port open alongside TLS while you migrate your clients

# Additional zoo.cfg settings, such as maxClientCnxns: 0.
config: {}

# Secrets containing files that those settings refer to. Each is mounted at /secrets/NAME.
secrets: []

storage:
  size: 10Gi
  className: ""   # empty for the default storage class

# The server derives its limits from the memory limit.
resources:
  requests: { cpu: 250m, memory: 512Mi }
  limits: { memory: 1Gi }

# The requests of the jobs for backups, restores and scaling. Raise them if your platform has a minimum, such as 500m on GKE Autopilot.
jobRequests: { cpu: 50m, memory: 32Mi }

backup:
  schedule: ""   # a cron expression, such as "0 * * * *"; empty disables backups
  keep: 24       # the number of backups to keep
  member: 0      # the ordinal of the pod whose node runs backups and restores
  # The volume claim for backups. Unless you provide one, the chart creates NAME-backups and never deletes it.
  existingClaim: ""
  storage:
    size: 10Gi
    className: ""

# A file on the backup volume to restore. It replaces all data, but only in the first Helm command that specifies it.
restore: ""

# Overrides the chart's safety checks for this revision number, which the error message gives. Later upgrades are checked again.
force: 0

# The delay between restarts in a rolling upgrade. It exceeds the 30 s for which DNS often caches a pod's previous address.
minReadySeconds: 35

# Only members may reach the peer port. The lists are the "from" of a NetworkPolicy. An empty list allows only the release's namespace.
networkPolicy:
  enabled: false
  clients: []
  metrics: []

# Members prefer different nodes and zones. With "required", two members never share a node.
podAntiAffinity: preferred

# The values below also apply to the chart's jobs. If your platform assigns IDs and SELinux levels, set them to null.
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  seccompProfile: { type: RuntimeDefault }
  # Jobs mount a running member's volume. These two settings stop Kubernetes from changing its file modes and labels.
  fsGroupChangePolicy: OnRootMismatch
  seLinuxOptions: { level: "s0:c218,c288" }

priorityClassName: ""
podLabels: {}
podAnnotations: {}
nodeSelector: {}
tolerations: []
