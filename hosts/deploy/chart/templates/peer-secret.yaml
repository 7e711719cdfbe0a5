{{- if not .Values.peerTls.existingSecret }}
{{- $name := print (include "quorate.name" .) "-peers" }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}
  labels: {{ include "quorate.labels" . }}
data:
  {{- /* An upgrade keeps the existing CA. Otherwise restarted members would reject the others. */}}
  {{- with lookup "v1" "Secret" .Release.Namespace $name }}
  {{- toYaml .data | nindent 2 }}
  {{- else }}
  {{- /* The certificate names all possible members, so that the ensemble can grow. */}}
  {{- $hosts := list }}
  {{- range until 9 }}{{ $hosts = append $hosts (include "quorate.host" (list $ .)) }}{{ end }}
  {{- $authority := genCA "quorate-ca" 3650 }}
  {{- $member := genSignedCert "quorate" nil $hosts 3650 $authority }}
  ca.crt: {{ b64enc $authority.Cert }}
  tls-combined.pem: {{ print $member.Key $member.Cert | b64enc }}
  {{- end }}
{{- end }}
