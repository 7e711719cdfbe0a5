{{- if .Values.networkPolicy.enabled }}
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
    - from: {{ toJson .Values.networkPolicy.clients }}
      ports:
        {{- range include "quorate.clientPorts" . | fromYamlArray }}
        - port: {{ .port }}
        {{- end }}
    - from: {{ toJson .Values.networkPolicy.metrics }}
      ports:
        - port: 8080
{{- end }}
