{{/* The wanted members, for the autopilot. The arguments are the chart's context and more annotations. */}}
{{- define "quorate.membersFile" -}}
{{- $ := first . -}}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "quorate.name" $ }}-members
  {{- include "quorate.ownership" . | nindent 2 }}
    quorate/max-session-seconds: {{ include "quorate.maxSessionSeconds" $ | quote }}
data:
  # A pod knows by its host name which line is its own.
  servers: |
    {{- range until (int $.Values.members) }}
    server.{{ add1 . }}={{ include "quorate.line" (list $ .) }}
    {{- end }}
{{- end }}

{{/* The ConfigMap that allows bootstrapping a new cluster. Members read it at startup. Takes the same arguments as membersFile. */}}
{{- define "quorate.founders" -}}
{{- $ := first . -}}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "quorate.name" $ }}-founders
  {{- include "quorate.ownership" . | nindent 2 }}
data:
  ids: {{ seq (int $.Values.members) | replace " " "," | quote }}
{{- end }}

{{/* The arguments are the chart's context, the number of pods, and more annotations. */}}
{{- define "quorate.statefulSet" -}}
{{- $ := first . -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ include "quorate.name" $ }}
  {{- include "quorate.ownership" . | nindent 2 }}
    quorate/pod-checksum: {{ include "quorate.pod" $ | sha256sum | quote }}
spec:
  serviceName: {{ include "quorate.name" $ }}-members
  replicas: {{ index . 1 }}
  # Start pods in parallel, because on first start no member becomes ready until all are running.
  podManagementPolicy: Parallel
  minReadySeconds: {{ $.Values.minReadySeconds }}
  selector:
    matchLabels: {{ include "quorate.labels" $ }}
  template:
    {{- include "quorate.pod" $ | nindent 4 }}
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        {{- include "quorate.claimSpec" $.Values.storage | nindent 8 }}
{{- end }}

{{/* The pod of a member. It does not depend on the number of members, so that scaling restarts none. */}}
{{- define "quorate.pod" -}}
{{- $name := include "quorate.name" . }}
{{- $clientTls := .Values.clientTls.existingSecret -}}
metadata:
  labels: {{ merge (include "quorate.labels" . | fromYaml) .Values.podLabels | toJson }}
  annotations: {{ merge (dict) .Values.podAnnotations (dict "prometheus.io/scrape" "true" "prometheus.io/port" "8080") | toJson }}
spec:
  {{- include "quorate.podSettings" . | nindent 2 }}
  terminationGracePeriodSeconds: 30
  affinity:
    podAntiAffinity:
      {{- if eq .Values.podAntiAffinity "required" }}
      requiredDuringSchedulingIgnoredDuringExecution:
        - topologyKey: kubernetes.io/hostname
          labelSelector:
            matchLabels: {{ include "quorate.labels" . }}
      {{- end }}
      preferredDuringSchedulingIgnoredDuringExecution:
        {{- range list "kubernetes.io/hostname" "topology.kubernetes.io/zone" }}
        - weight: 100
          podAffinityTerm:
            topologyKey: {{ . }}
            labelSelector:
              matchLabels: {{ include "quorate.labels" $ }}
        {{- end }}
  containers:
    - name: quorate
      {{- include "quorate.containerSettings" . | nindent 6 }}
      args: [serve]
      env:
        - { name: QUORATE_DATA_DIR, value: /data/quorate }
        - { name: QUORATE_AUTOPILOT, value: "true" }
        - { name: QUORATE_DYNAMIC_CONFIG_FILE, value: /members/servers }
        - name: QUORATE_FOUNDERS
          valueFrom:
            configMapKeyRef: { name: {{ $name }}-founders, key: ids, optional: true }
        # The peer port opens at once, also while DNS does not know this pod yet.
        - { name: QUORATE_QUORUM_LISTEN_ON_ALL_IPS, value: "true" }
        - { name: QUORATE_SSL_QUORUM, value: "true" }
        {{- if $clientTls }}
        - { name: QUORATE_SECURE_CLIENT_PORT, value: "2281" }
        {{- end }}
        - { name: QUORATE_CLIENT_PORT, value: {{ include "quorate.hasPlainPort" . | empty | ternary "0" "2181" | quote }} }
        # This port has only probes and metrics: no znodes, clients or settings.
        - { name: QUORATE_METRICS_PROVIDER_CLASS_NAME, value: org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider }
        - { name: QUORATE_METRICS_PROVIDER_HTTP_PORT, value: "8080" }
        - { name: QUORATE_METRICS_PROVIDER_HTTP_HOST, value: 0.0.0.0 }
        {{- $fixed := list "dataDir" "autopilot" "dynamicConfigFile" "founders" "quorumListenOnAllIPs" "sslQuorum" }}
        {{- range concat $fixed (list "metricsProvider.className" "metricsProvider.httpPort" "metricsProvider.httpHost") }}
          {{- if include "quorate.setting" (list $ (. | lower | replace "." "")) }}
            {{- fail (printf "The chart manages %s. Remove that key from config." .) }}
          {{- end }}
        {{- end }}
        {{- /* Each default is omitted if config sets the same key, because the server rejects conflicting values. */}}
        {{- $defaults := dict "LOG_FORMAT" "json" }}
        {{- $_ := set $defaults "SSL_QUORUM_KEY_STORE_LOCATION" "/tls/peers/tls-combined.pem" }}
        {{- $_ = set $defaults "SSL_QUORUM_TRUST_STORE_LOCATION" "/tls/peers/ca.crt" }}
        {{- if $clientTls }}
          {{- $_ = set $defaults "SECURE_CLIENT_PORT_ADDRESS" "0.0.0.0" }}
          {{- $_ = set $defaults "SSL_KEY_STORE_LOCATION" "/tls/clients/tls-combined.pem" }}
          {{- $_ = set $defaults "SSL_TRUST_STORE_LOCATION" "/tls/clients/ca.crt" }}
        {{- end }}
        {{- range $key, $value := $defaults }}
        {{- if not (include "quorate.setting" (list $ ($key | lower | replace "_" ""))) }}
        - { name: QUORATE_{{ $key }}, value: {{ $value }} }
        {{- end }}
        {{- end }}
        {{- range $key, $value := .Values.config }}
        {{- /* Helm reads all numbers as floats, and would print a million as 1e+06. */}}
        {{- $text := kindIs "float64" $value | ternary (int64 $value) $value }}
        {{- /* Kubernetes expands $(NAME), and reduces $$ to $. */}}
        - { name: QUORATE_{{ $key | trimPrefix "quorate." | replace "." "_" }}, value: {{ quote $text | replace "$" "$$" }} }
        {{- end }}
      ports:
        - { name: peer, containerPort: 2888 }
        - { name: http, containerPort: 8080 }
        {{- include "quorate.clientPorts" . | trim | replace "port:" "containerPort:" | nindent 8 }}
      # A member that has no leader is alive and must not be restarted; it only gets no clients.
      livenessProbe:
        httpGet: { path: /livez, port: http }
        initialDelaySeconds: 30
        failureThreshold: 6
      readinessProbe:
        httpGet: { path: /readyz, port: http }
        periodSeconds: 5
      resources: {{ toJson .Values.resources }}
      volumeMounts:
        - { name: data, mountPath: /data }
        - { name: tmp, mountPath: /tmp }
        - { name: members, mountPath: /members, readOnly: true }
        - { name: peers, mountPath: /tls/peers, readOnly: true }
        {{- if $clientTls }}
        - { name: clients, mountPath: /tls/clients, readOnly: true }
        {{- end }}
        {{- range $number, $secret := .Values.secrets }}
        - { name: secret-{{ $number }}, mountPath: /secrets/{{ $secret }}, readOnly: true }
        {{- end }}
  volumes:
    - { name: tmp, emptyDir: {} }
    - { name: members, configMap: { name: {{ $name }}-members } }
    - { name: peers, secret: { secretName: {{ .Values.peerTls.existingSecret | default (print $name "-peers") }}, defaultMode: 0440 } }
    {{- if $clientTls }}
    - { name: clients, secret: { secretName: {{ $clientTls }}, defaultMode: 0440 } }
    {{- end }}
    {{- range $number, $secret := .Values.secrets }}
    - { name: secret-{{ $number }}, secret: { secretName: {{ $secret }}, defaultMode: 0440 } }
    {{- end }}
{{- end }}
