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
# DNS names for the members. They are published before readiness, because members must find each other to become ready.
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
{{- /* Keep a removed member's Service. Clients that still try it are refused immediately instead of timing out. */}}
{{- $owner := lookup "v1" "Service" $.Release.Namespace $pod | dig "metadata" "annotations" "meta.helm.sh/release-name" "" }}
{{- if or (lt . (int $.Values.members)) (eq $owner $.Release.Name) }}
---
# A stable client address for one member. A pod's DNS name is stale after a restart, and does not resolve while the pod is gone.
# kazoo gives up permanently if none of its host names resolves.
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
