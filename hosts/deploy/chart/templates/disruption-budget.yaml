# Maintenance takes one member at a time, so that five members still survive a failure during it.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "quorate.name" . }}
  labels: {{ include "quorate.labels" . }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{ include "quorate.labels" . }}
