{{/* The name of all objects. Kubernetes adds up to 11 characters to it in labels, which may have 63. */}}
{{- define "quorate.name" -}}
{{ contains "quorate" .Release.Name | ternary .Release.Name (print .Release.Name "-quorate") | trunc 52 | trimSuffix "-" }}
{{- end }}

{{- define "quorate.labels" -}}
{ app.kubernetes.io/name: quorate, app.kubernetes.io/instance: {{ quote .Release.Name }} }
{{- end }}

{{/* The host name of a member. The argument is a list of the chart's context and the number of the pod. */}}
{{- define "quorate.host" -}}
{{ $name := include "quorate.name" (first .) }}{{ $name }}-{{ last . }}.{{ $name }}-members
{{- end }}

{{/*
The server line of a member, for the same argument. It has no client port. Otherwise Curator would replace the servers that it was
given by addresses of pods, or by names that only this namespace knows.
*/}}
{{- define "quorate.line" -}}
{{ include "quorate.host" . }}:2888:3888
{{- end }}

{{/* The servers for clients in any namespace. A client that knows each member can avoid one that has fallen silent. */}}
{{- define "quorate.connectionString" -}}
{{- $port := .Values.clientTls.existingSecret | empty | ternary 2181 2281 }}
{{- range until (int .Values.members) }}{{ if . }},{{ end }}{{ include "quorate.host" (list $ .) }}.{{ $.Release.Namespace }}:{{ $port }}{{ end }}
{{- end }}

{{- define "quorate.clientPorts" -}}
{{- if and .Values.clientTls.only (not .Values.clientTls.existingSecret) }}
{{- fail "clientTls.only needs clientTls.existingSecret, or no client could connect." }}
{{- end }}
{{- if or (hasKey .Values.config "clientPort") (hasKey .Values.config "secureClientPort") }}
{{- fail "The chart sets clientPort and secureClientPort. Remove them from config. clientTls.only closes the plain port." }}
{{- end }}
{{- if not .Values.clientTls.only }}
- { name: client, port: 2181 }
{{- end }}
{{- if .Values.clientTls.existingSecret }}
- { name: client-tls, port: 2281 }
{{- end }}
{{- end }}
