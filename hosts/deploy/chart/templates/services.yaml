apiVersion: v1
kind: Service
metadata:
  name: {{ include "quorate.name" . }}
  labels: {{ include "quorate.labels" . }}
spec:
  selector: {{ include "quorate.labels" . }}
  ports:
    {{- include "quorate.clientPorts" . | trim | nindent 4 }}
---
# The names of the members. They must be known before a member is ready: members find each other first.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "quorate.name" . }}-members
  labels: {{ include "quorate.labels" . }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{ include "quorate.labels" . }}
  ports:
    - { name: peer, port: 2888 }
    - { name: http, port: 8080 }
    {{- include "quorate.clientPorts" . | trim | nindent 4 }}
{{- $membersMax := 9 }}
{{- range until $membersMax }}
{{- $pod := print (include "quorate.name" $) "-" . }}
{{- /* Clients still try a removed member. Its Service refuses them at once, whereas a deleted address would not answer. */}}
{{- $owner := lookup "v1" "Service" $.Release.Namespace $pod | dig "metadata" "annotations" "meta.helm.sh/release-name" "" }}
{{- if or (lt . (int $.Values.members)) (eq $owner $.Release.Name) }}
---
# The lasting address of one member, for clients. The name of a pod is stale after a restart, and does not exist while the pod is gone.
# kazoo gives up for good when none of its names exists.
apiVersion: v1
kind: Service
metadata:
  name: {{ $pod }}
  labels: {{ include "quorate.labels" $ }}
spec:
  selector: { statefulset.kubernetes.io/pod-name: {{ $pod }} }
  ports:
    {{- include "quorate.clientPorts" $ | trim | nindent 4 }}
{{- end }}
{{- end }}
