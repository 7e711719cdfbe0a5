{{- if .Values.networkPolicy.enabled }}
{{- /* For Kubernetes, an empty "from" admits everybody. */}}
{{- $ownNamespace := list (dict "podSelector" dict) }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "quorate.name" . }}
  labels: {{ include "quorate.labels" . }}
spec:
  podSelector:
    matchLabels: {{ include "quorate.labels" . }}
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector:
            matchLabels: {{ include "quorate.labels" . }}
    - from: {{ .Values.networkPolicy.clients | default $ownNamespace | toJson }}
      ports:
        {{- range include "quorate.clientPorts" . | fromYamlArray }}
        - port: {{ .port }}
        {{- end }}
    - from: {{ .Values.networkPolicy.metrics | default $ownNamespace | toJson }}
      ports:
        - port: 8080
{{- end }}
