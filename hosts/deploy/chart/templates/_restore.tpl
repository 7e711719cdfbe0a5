{{/*
The hooks of a restore. Between them, lifecycle.yaml stops the members at weight 10, and allows a new ensemble at weight 20. Nothing of
this is in the pods of the members, so no pod can ever restore. The arguments are the chart's context and the result of quorate.cluster.
*/}}
{{- define "quorate.restore" -}}
{{- $ := first . }}
{{- $cluster := last . }}
{{- $claims := $cluster.claims }}
{{- $first := include "quorate.backupMember" $ | int }}
{{- $name := include "quorate.name" $ }}
{{- $events := "pre-install,pre-upgrade" }}
{{- $file := print "/backups/" $.Values.restore }}
{{- if not (hasKey $claims (include "quorate.backupClaim" $)) }}
  {{- fail (printf "Volume claim %s not found. Set backup.existingClaim to your backup claim." (include "quorate.backupClaim" $)) }}
{{- end }}
{{- if and $cluster.isNew $cluster.volumes }}
  {{- include "quorate.refuse" (list $ (print "Setting restore would replace the data on the retained volumes. "
    "Clear it if they contain the data you want. Keep it if you are retrying a failed restore.")) }}
{{- end }}
{{- $former := lookup "v1" "ConfigMap" $.Release.Namespace (print $name "-members") }}
{{- $seconds := dig "metadata" "annotations" "quorate/max-session-seconds" 0 $former | max (include "quorate.maxSessionSeconds" $) }}
{{- $trial := dict "root" $ "events" $events "backups" true }}
{{- $stopped := dict "root" $ "events" $events "stopped" true "waits" $seconds }}
{{- $restore := list "restore" $file "--to" "/data/quorate" "--no-wait" }}
---
# Check the backup first, so that a wrong name or a corrupt file fails the command before the cluster is stopped.
{{ include "quorate.hookJob" (merge (dict "name" "find" "weight" 1 "command" (list "hook" "find-backup" $file)) $trial) }}
---
{{ include "quorate.hookJob" (merge (dict "name" "check" "weight" 2 "command" $restore) $trial) }}
---
# Try the scheduling rule of the jobs below, so that an admission policy rejects it before the cluster is stopped.
{{ include "quorate.hookJob" (dict "root" $ "events" $events "name" "admission" "weight" 2 "stopped" true "trial" true
  "command" (list "version")) }}
{{- range $cluster.volumes }}
  {{- $node := lookup "v1" "Pod" $.Release.Namespace (print $name "-" .) | dig "spec" "nodeName" "" }}
---
# Also fail early if a volume is on a lost node, or no node can mount it together with the backups.
{{ include "quorate.hookJob" (dict "root" $ "events" $events "name" (print "mount-" .) "weight" 3 "member" . "anywhere" (empty $node)
  "backups" (eq (int .) $first) "command" (list "version")) }}
{{- end }}
{{- if not (hasKey $claims (print "data-" $name "-" $first)) }}
---
{{ include "quorate.lastingClaim" (list $ (print "data-" $name "-" $first) $.Values.storage true) }}
{{- end }}
---
# The wait starts once all members are gone. The job mounts both volumes, so a new data volume is provisioned in the backups' zone.
{{- $wait := list "hook" "retire" "/data/quorate" $seconds }}
{{ include "quorate.hookJob" (merge (dict "name" "wait" "weight" 11 "member" $first "backups" true "command" $wait) $stopped) }}
---
# The job above has waited for the stopped cluster's clients, so the restore does not wait again.
{{ include "quorate.hookJob" (merge (dict "name" "restore" "weight" 12 "member" $first "backups" true "command" $restore) $stopped) }}
{{- /* Also retire the data on removed members' volumes, because the cluster may grow again. */}}
{{- $retire := list "hook" "retire" "/data/quorate" 0 }}
{{- range without $cluster.volumes (float64 $first) }}
---
{{ include "quorate.hookJob" (merge (dict "name" (print "retire-" .) "weight" 13 "member" . "command" $retire) $stopped) }}
{{- end }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "quorate.restoreRecord" $ }}
  labels: {{ include "quorate.labels" $ }}
  annotations:
    {{- include "quorate.hook" (list $events 21 "before-hook-creation") | nindent 4 }}
data:
  backup: {{ quote $.Values.restore }}
{{- end }}
