{{- if .Values.backup.schedule }}
{{- $cluster := include "quorate.cluster" . | fromJson }}
{{- $claim := include "quorate.backupClaim" . }}
{{- if not (or .Values.backup.existingClaim (hasKey $cluster.claims $claim)) }}
{{- /* It is a hook, because --wait would wait for a claim that may be bound only at the first backup. */}}
{{ include "quorate.lastingClaim" (list . $claim .Values.backup.storage $cluster.isVisible) }}
{{- end }}
---
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ include "quorate.name" . | trunc 45 | trimSuffix "-" }}-backup
  labels: {{ include "quorate.labels" . }}
spec:
  schedule: {{ quote .Values.backup.schedule }}
  concurrencyPolicy: Forbid
  # A finished pod would keep the volume claim of the member from being deleted.
  successfulJobsHistoryLimit: 0
  jobTemplate:
    spec:
      {{- $command := list "hook" "back-up" "/data/quorate" "/backups" (int .Values.backup.keep) }}
      {{- $member := include "quorate.backupMember" . }}
      {{- include "quorate.jobSpec" (dict "root" . "member" $member "backups" true "retries" 4 "command" $command) | nindent 6 }}
{{- end }}
