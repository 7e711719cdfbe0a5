{{/* The base name of all objects. Labels are limited to 63 characters, and Kubernetes appends up to 11. */}}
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

{{/*
The servers for clients in any namespace. A client that knows each member can avoid one that has fallen silent. Without ".svc", a
namespace such as "dev" would make them names on the Internet.
*/}}
{{- define "quorate.connectionString" -}}
{{- $port := .Values.clientTls.existingSecret | empty | ternary 2181 2281 }}
{{- range until (int .Values.members) }}
  {{- if . }},{{ end }}{{ include "quorate.name" $ }}-{{ . }}.{{ $.Release.Namespace }}.svc:{{ $port }}
{{- end }}
{{- end }}

{{/* Looks up a key in .Values.config. The arguments are the chart's context, and the key reduced to lowercase letters. */}}
{{- define "quorate.setting" -}}
{{- range $key, $value := (first .).Values.config }}
  {{- /* The server accepts several spellings of a key. */}}
  {{- $word := regexReplaceAll "[^a-z]" (lower $key) "" | trimPrefix "quorate" | trimPrefix "zookeeper" }}
  {{- if eq $word (last $) }}{{ $value }}{{ end }}
{{- end }}
{{- end }}

{{/* Non-empty if the members serve plaintext clients. With a TLS secret, that requires an explicit "only: false". */}}
{{- define "quorate.hasPlainPort" -}}
{{- if or (not .Values.clientTls.existingSecret) (eq (toString .Values.clientTls.only) "false") }}true{{ end }}
{{- end }}

{{- define "quorate.clientPorts" -}}
{{- if and .Values.clientTls.only (not .Values.clientTls.existingSecret) }}
{{- fail "clientTls.only requires clientTls.existingSecret; otherwise no client could connect." }}
{{- end }}
{{- if or (include "quorate.setting" (list . "clientport")) (include "quorate.setting" (list . "secureclientport")) }}
{{- fail "The chart sets clientPort and secureClientPort. Remove them from config, and use clientTls.existingSecret and clientTls.only." }}
{{- end }}
{{- if include "quorate.hasPlainPort" . }}
- { name: client, port: 2181 }
{{- end }}
{{- if .Values.clientTls.existingSecret }}
- { name: client-tls, port: 2281 }
{{- end }}
{{- end }}

{{/*
The labels and annotations of an object that a hook may replace. Helm does not mark the objects of hooks as its own. The first argument
is the chart's context, and the last one more annotations.
*/}}
{{- define "quorate.ownership" -}}
{{- $ := first . -}}
labels: {{ set (include "quorate.labels" $ | fromYaml) "app.kubernetes.io/managed-by" $.Release.Service | toJson }}
annotations:
  meta.helm.sh/release-name: {{ quote $.Release.Name }}
  meta.helm.sh/release-namespace: {{ quote $.Release.Namespace }}
  {{- with last . }}{{ nindent 2 . }}{{ end }}
{{- end }}

{{/* What the pods of members and jobs have in common. */}}
{{- define "quorate.podSettings" -}}
# Kubernetes would describe the service in variables such as QUORATE_PORT, which the server takes for settings.
enableServiceLinks: false
automountServiceAccountToken: false
imagePullSecrets: {{ toJson .Values.image.pullSecrets }}
nodeSelector: {{ toJson .Values.nodeSelector }}
tolerations: {{ toJson .Values.tolerations }}
priorityClassName: {{ quote .Values.priorityClassName }}
securityContext: {{ toJson .Values.podSecurityContext }}
{{- end }}

{{- define "quorate.containerSettings" -}}
image: {{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: { drop: [ALL] }
{{- end }}

{{/* The argument has a size and a className. */}}
{{- define "quorate.claimSpec" -}}
accessModes: [ReadWriteOnce]
{{- with .className }}
storageClassName: {{ . }}
{{- end }}
resources:
  requests: { storage: {{ .size }} }
{{- end }}

{{- define "quorate.backupClaim" -}}
{{ .Values.backup.existingClaim | default (print (include "quorate.name" .) "-backups") }}
{{- end }}

{{- define "quorate.backupMember" -}}
{{- if ge (int .Values.backup.member) (int .Values.members) }}
{{- fail "backup.member is a pod ordinal, so it must be less than members." }}
{{- end }}
{{- .Values.backup.member }}
{{- end }}

{{/* An upper bound on session timeouts with these values. The longest default, for a server with a zoo.cfg, is 60 s. */}}
{{- define "quorate.maxSessionSeconds" -}}
{{- $milliseconds := 60000 }}
{{- range $key, $value := .Values.config }}
  {{- /* The server accepts several spellings of a key. */}}
  {{- $word := regexReplaceAll "[^a-z]" (lower $key) "" }}
  {{- if hasSuffix "maxsessiontimeout" $word }}{{ $milliseconds = max $milliseconds $value }}{{ end }}
  {{- if hasSuffix "ticktime" $word }}{{ $milliseconds = max $milliseconds (mul 20 $value) }}{{ end }}
{{- end }}
{{- div (add $milliseconds 999) 1000 }}
{{- end }}
