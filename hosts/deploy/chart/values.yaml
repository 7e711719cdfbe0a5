# The number of voters. Three survive the loss of one, five the loss of two. README.md says how to change it later.
members: 3

image:
  repository: quorate
  tag: ""   # the chart's appVersion
  pullSecrets: []

# Members talk to each other over TLS. Without a secret of yours, the chart makes an authority and a certificate.
peerTls:
  existingSecret: ""

# With a secret, members also serve TLS on port 2281, to clients that have a certificate from its authority.
clientTls:
  existingSecret: ""
  only: false   # closes the plain port 2181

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

podAnnotations: {}
nodeSelector: {}
tolerations: []
