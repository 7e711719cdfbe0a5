{{/*
What the cluster has before this Helm command, as JSON:
  isVisible    false under helm template, where all the rest is empty
  isNew        whether this is an install, or follows one that has failed before it made anything
  replicas     the number of pods that the StatefulSet wants
  ready        the numbers of the ready pods, in ascending order
  restarts     whether this command changes the pods
  mayFound     whether an earlier command has not seen its new ensemble serve
  claims       for the name of each volume claim, whether it may have data
  volumes      the numbers of the pods, current or former, that have a volume
  restores     whether the value "restore" has yet to act
*/}}
{{- define "quorate.cluster" -}}
{{- $name := include "quorate.name" . }}
{{- $namespace := .Release.Namespace }}
{{- $set := lookup "apps/v1" "StatefulSet" $namespace $name }}
{{- $replicas := dig "spec" "replicas" 0 $set | int }}

{{- $ready := list }}
{{- range $number := until $replicas }}
  {{- $pod := lookup "v1" "Pod" $namespace (print $name "-" $number) }}
  {{- $stays := dig "metadata" "deletionTimestamp" "" $pod | empty }}
  {{- range dig "status" "conditions" list $pod }}
    {{- if and $stays (eq .type "Ready") (eq .status "True") }}{{ $ready = append $ready $number }}{{ end }}
  {{- end }}
{{- end }}

{{- /* A live cluster returns a list object even if it has no items, whereas helm template gets nothing. */}}
{{- $claimList := lookup "v1" "PersistentVolumeClaim" $namespace "" }}
{{- $claims := dict }}
{{- range $claimList.items }}
  {{- /* A claim created from a snapshot has data, but may stay unbound until its first pod starts. */}}
  {{- $_ := set $claims .metadata.name (any .spec.volumeName .spec.dataSource .spec.dataSourceRef) }}
{{- end }}
{{- $volumes := list }}
{{- range until 9 }}
  {{- if get $claims (print "data-" $name "-" .) }}{{ $volumes = append $volumes . }}{{ end }}
{{- end }}

{{- $wasRestored := lookup "v1" "ConfigMap" $namespace (include "quorate.restoreRecord" .) }}
{{- $isNew := or .Release.IsInstall (empty (or $set (lookup "v1" "ConfigMap" $namespace (print $name "-members")))) }}
{{- dict
  "isVisible" (not (empty $claimList))
  "isNew" $isNew
  "replicas" $replicas
  "ready" $ready
  "restarts" (ne (dig "metadata" "annotations" "quorate/pod-checksum" "" $set) (include "quorate.pod" . | sha256sum))
  "mayFound" (not (empty (lookup "v1" "ConfigMap" $namespace (print $name "-founders"))))
  "claims" $claims
  "volumes" $volumes
  "restores" (all .Values.restore (or $isNew (not $wasRestored)))
  | toJson }}
{{- end }}

{{/* The ConfigMap that marks a restore as done. It outlives the release, because a rollback or values file can set restore again. */}}
{{- define "quorate.restoreRecord" -}}
{{ include "quorate.name" . }}-restored-{{ .Values.restore | default "" | sha256sum | trunc 10 }}
{{- end }}

{{/* Fails, unless the value "force" names this revision. The arguments are the chart's context and the reason. */}}
{{- define "quorate.refuse" -}}
{{- $ := first . }}
{{- if ne (int $.Values.force) $.Release.Revision }}
  {{- fail (printf "%s To proceed anyway, add: --set force=%d" (last .) $.Release.Revision) }}
{{- end }}
{{- end }}

{{/* Refuses an upgrade that would cost the majority. The arguments are the chart's context and the result of quorate.cluster. */}}
{{- define "quorate.checkMajority" -}}
{{- $ := first . }}
{{- $cluster := last . }}
{{- $name := include "quorate.name" $ }}
{{- $staying := min $.Values.members $cluster.replicas | int }}
{{- $majority := div $staying 2 | add1 }}

{{- /* A rolling update goes from the highest ordinal down, so it restarts a ready pod even if lower ones are unready. */}}
{{- $unready := list }}
{{- $overlooked := 0 }}
{{- range until $staying }}
  {{- if has (float64 .) $cluster.ready }}
    {{- $overlooked = len $unready }}
  {{- else }}
    {{- $unready = append $unready (print $name "-" .) }}
  {{- end }}
{{- end }}
{{- $hasMajority := ge (sub $staying (len $unready)) $majority }}
{{- $advice := printf "Not ready: %s. Try again once they are ready. For details, run: kubectl exec -n %s %s-%v -- quorate status."
  (join ", " $unready) $.Release.Namespace $name (first $cluster.ready | default 0) }}

{{- if and (lt $staying (int $cluster.replicas)) (not $hasMajority) }}
  {{- include "quorate.refuse" (list $ (printf "With members=%d, the remaining members would have no majority. %s" $staying $advice)) }}
{{- end }}
{{- $restartCostsMajority := and $hasMajority $overlooked (le (sub $staying $overlooked) $majority) }}
{{- if and $cluster.restarts $restartCostsMajority }}
  {{- include "quorate.refuse" (list $ (print "This upgrade restarts the members, and a restart now would lose the majority. " $advice)) }}
{{- end }}
{{- end }}

{{/* Rejects bootstrapping if it would exclude a volume that may hold cluster data. Takes the same arguments as checkMajority. */}}
{{- define "quorate.checkFounders" -}}
{{- $ := first . }}
{{- $leftOut := list }}
{{- range (last .).volumes }}
  {{- if ge (int .) (int $.Values.members) }}{{ $leftOut = append $leftOut (print "data-" (include "quorate.name" $) "-" .) }}{{ end }}
{{- end }}
{{- if $leftOut }}
  {{- include "quorate.refuse" (list $ (print "A second cluster could form (split brain) without the volumes " (join ", " $leftOut)
    ". Raise members to include them, or delete these claims if their members were removed.")) }}
{{- end }}
{{- end }}
