{{- /* One-time steps within a Helm command: bootstrap, restore, and member removal. Hooks run by ascending weight. */}}
{{- $cluster := include "quorate.cluster" . | fromJson }}
{{- $before := "pre-install,pre-upgrade" }}
{{- $after := "post-install,post-upgrade" }}
{{- $replace := "before-hook-creation" }}
{{- $awaitMembers := list "hook" "await-members" "/data/quorate" .Values.members }}
{{- $readyMember := first $cluster.ready | default 0 }}
{{- $hasNeverServed := and $cluster.mayFound (not $cluster.ready) }}
{{- $founds := or $cluster.isNew $cluster.restores $hasNeverServed }}

{{- if not $cluster.isVisible }}
  {{- /* Tools that only render the chart cannot tell an install from an upgrade, and would rerun every hook. */}}
  {{- if .Values.restore }}
    {{- include "quorate.refuse" (list . "Only helm install and helm upgrade can restore. To render the chart, add --set restore=''.") }}
  {{- else }}
---
{{ include "quorate.founders" (list . "") }}
  {{- end }}

{{- else if $founds }}
  {{- $readyMember = 0 }}
  {{- if $cluster.restores }}
{{ include "quorate.restore" (list . $cluster) }}
  {{- else }}
    {{- include "quorate.checkFounders" (list . $cluster) }}
  {{- end }}
  {{- if not $cluster.isNew }}
---
# Stops all members at once.
{{ include "quorate.statefulSet" (list . 0 (include "quorate.hook" (list $before 10 $replace))) }}
  {{- end }}
---
{{ include "quorate.founders" (list . (include "quorate.hook" (list $before 20 $replace))) }}

{{- else }}
  {{- include "quorate.checkMajority" (list . $cluster) }}
  {{- $shrinks := lt (int .Values.members) (int $cluster.replicas) }}
  {{- if and $shrinks (ne (int .Values.force) .Release.Revision) }}
---
# The ensemble removes members while their pods still run and vote.
{{ include "quorate.membersFile" (list . (include "quorate.hook" (list $before 1 $replace))) }}
---
{{ include "quorate.hookJob" (dict "root" . "name" "shrink" "events" $before "weight" 2 "member" $readyMember "command" $awaitMembers) }}
  {{- end }}
{{- end }}

{{- if and $cluster.isVisible (or $founds $cluster.mayFound) }}
---
{{ include "quorate.hookJob" (dict "root" . "name" "start" "events" $after "weight" 1 "member" $readyMember "command" $awaitMembers) }}
---
# Helm deletes this when the ensemble serves. Members that lose all their volumes then wait, and do not serve an empty tree.
{{ include "quorate.founders" (list . (include "quorate.hook" (list $after 2 "before-hook-creation,hook-succeeded"))) }}
{{- end }}
