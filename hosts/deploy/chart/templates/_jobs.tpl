{{/* The annotations of a hook. The arguments are its events, its weight, and when Helm deletes its object. */}}
{{- define "quorate.hook" -}}
helm.sh/hook: {{ index . 0 }}
helm.sh/hook-weight: {{ index . 1 | quote }}
helm.sh/hook-delete-policy: {{ index . 2 }}
{{- end }}

{{/*
A job as a hook. Its argument is that of quorate.jobSpec, with a name, events and a weight. The job never stays, because even a finished
pod keeps a volume claim from being deleted. Helm prints the log of a failed one.
*/}}
{{- define "quorate.hookJob" -}}
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ include "quorate.name" .root }}-{{ .name }}
  labels: {{ include "quorate.labels" .root }}
  annotations:
    {{- include "quorate.hook" (list .events .weight "before-hook-creation,hook-succeeded,hook-failed") | nindent 4 }}
    helm.sh/hook-output-log-policy: hook-failed
spec:
  {{- include "quorate.jobSpec" . | nindent 2 }}
{{- end }}

{{/*
A job that runs a command of quorate. It needs neither the network nor the API of Kubernetes. The argument is a dictionary:
  root      the chart's context
  command   the arguments of the command
  member    the number of the pod whose volume, with its control socket, is at /data; without it, /data is empty
  stopped   true: the job starts when all members are gone. Otherwise it runs on the node of that member.
  trial     true: with stopped, the job has the same scheduling rule, but for pods that do not exist
  anywhere  true: that member has no node
  backups   true: the volume of the backups is at /backups
  retries   how often the job is repeated after a failure
  waits     the seconds that the command may spend waiting
*/}}
{{- define "quorate.jobSpec" -}}
{{- $ := .root }}
{{- $pod := print (include "quorate.name" $) "-" .member }}
{{- /* Services and the disruption budget must not take the pod for a member. */}}
{{- $labels := set (include "quorate.labels" $ | fromYaml) "app.kubernetes.io/name" "quorate-job" -}}
backoffLimit: {{ .retries | default 0 }}
# The job of an interrupted Helm command must not act much later.
activeDeadlineSeconds: {{ add 900 .waits }}
ttlSecondsAfterFinished: 600
template:
  metadata:
    labels: {{ merge $labels $.Values.podLabels | toJson }}
    annotations: {{ toJson $.Values.podAnnotations }}
  spec:
    {{- include "quorate.podSettings" $ | nindent 4 }}
    restartPolicy: Never
    terminationGracePeriodSeconds: 1
    {{- if .stopped }}
    affinity:
      podAntiAffinity:
        requiredDuringSchedulingIgnoredDuringExecution:
          - topologyKey: kubernetes.io/os   # the same on all nodes that can run a member
            labelSelector:
              {{- $members := include "quorate.labels" $ | fromYaml }}
              {{- if .trial }}{{ $_ := set $members "app.kubernetes.io/name" "quorate-none" }}{{ end }}
              matchLabels: {{ toJson $members }}
    {{- else if and (hasKey . "member") (not .anywhere) }}
    affinity:
      podAffinity:
        requiredDuringSchedulingIgnoredDuringExecution:
          - topologyKey: kubernetes.io/hostname
            labelSelector:
              matchLabels: { statefulset.kubernetes.io/pod-name: {{ $pod }} }
    {{- end }}
    containers:
      - name: quorate
        {{- include "quorate.containerSettings" $ | nindent 8 }}
        args: {{ toStrings .command | toJson | replace "$" "$$" }}
        # Low requests let the job fit on a member's node. It needs a member's limits, because verifying a backup loads all data.
        resources:
          {{- /* An upgrade with --reuse-values does not get the defaults of values.yaml. */}}
          requests:
            {{- $.Values.jobRequests | default (dict "cpu" "50m" "memory" "32Mi") | toYaml | nindent 12 }}
          limits: {{ $.Values.resources.limits | default dict | toJson }}
        volumeMounts:
          - { name: data, mountPath: /data }
          {{- if .backups }}
          - { name: backups, mountPath: /backups }
          {{- end }}
    volumes:
      {{- if hasKey . "member" }}
      - { name: data, persistentVolumeClaim: { claimName: data-{{ $pod }} } }
      {{- else }}
      - { name: data, emptyDir: {} }
      {{- end }}
      {{- if .backups }}
      - { name: backups, persistentVolumeClaim: { claimName: {{ include "quorate.backupClaim" $ }} } }
      {{- end }}
{{- end }}

{{/* A volume claim that outlasts the release. The arguments are the chart's context, its name, its storage, and whether it is a hook. */}}
{{- define "quorate.lastingClaim" -}}
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: {{ index . 1 }}
  {{- /* The backup claim has no labels, so that deleting the members' claims by label does not delete the backups. */}}
  {{- if ne (index . 1) (include "quorate.backupClaim" (first .)) }}
  labels: {{ include "quorate.labels" (first .) }}
  {{- end }}
  annotations:
    helm.sh/resource-policy: keep
    {{- if last . }}
    {{- /* The default policy would first delete a claim of this name. */}}
    {{- include "quorate.hook" (list "pre-install,pre-upgrade" 3 "hook-failed") | nindent 4 }}
    {{- end }}
spec:
  {{- include "quorate.claimSpec" (index . 2) | nindent 2 }}
{{- end }}
