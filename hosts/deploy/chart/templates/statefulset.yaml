{{- $name := include "quorate.name" . }}
{{- $clientTls := .Values.clientTls.existingSecret }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels: {{ include "quorate.labels" . }}
spec:
  serviceName: {{ $name }}-members
  replicas: {{ .Values.members }}
  # No member is ready before all have started for the first time.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {{ include "quorate.labels" . }}
  template:
    metadata:
      labels: {{ include "quorate.labels" . }}
      annotations: {{ merge (dict) .Values.podAnnotations (dict "prometheus.io/scrape" "true" "prometheus.io/port" "8080") | toJson }}
    spec:
      # Kubernetes would describe the service in variables such as QUORATE_PORT, which the server takes for settings.
      enableServiceLinks: false
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 30
      imagePullSecrets: {{ toJson .Values.image.pullSecrets }}
      nodeSelector: {{ toJson .Values.nodeSelector }}
      tolerations: {{ toJson .Values.tolerations }}
      securityContext:
        { runAsNonRoot: true, runAsUser: 65532, runAsGroup: 65532, fsGroup: 65532, seccompProfile: { type: RuntimeDefault } }
      affinity:
        podAntiAffinity:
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
          image: {{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}
          args: [serve]
          env:
            - { name: QUORATE_DATA_DIR, value: /data/quorate }
            # A pod knows by its host name which server line is its own.
            {{- range until (int .Values.members) }}
            - { name: QUORATE_SERVER_{{ add1 . }}, value: {{ include "quorate.line" (list $ .) | quote }} }
            {{- end }}
            - { name: QUORATE_SSL_QUORUM, value: "true" }
            - { name: QUORATE_SSL_QUORUM_KEY_STORE_LOCATION, value: /tls/peers/tls-combined.pem }
            - { name: QUORATE_SSL_QUORUM_TRUST_STORE_LOCATION, value: /tls/peers/ca.crt }
            {{- if $clientTls }}
            - { name: QUORATE_SECURE_CLIENT_PORT, value: "2281" }
            - { name: QUORATE_SECURE_CLIENT_PORT_ADDRESS, value: 0.0.0.0 }
            - { name: QUORATE_SSL_KEY_STORE_LOCATION, value: /tls/clients/tls-combined.pem }
            - { name: QUORATE_SSL_TRUST_STORE_LOCATION, value: /tls/clients/ca.crt }
            {{- end }}
            - { name: QUORATE_CLIENT_PORT, value: {{ .Values.clientTls.only | ternary "0" "2181" | quote }} }
            # This port has only probes and metrics: no znodes, clients or settings.
            - { name: QUORATE_METRICS_PROVIDER_CLASS_NAME, value: org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider }
            - { name: QUORATE_METRICS_PROVIDER_HTTP_PORT, value: "8080" }
            - { name: QUORATE_METRICS_PROVIDER_HTTP_HOST, value: 0.0.0.0 }
            - { name: QUORATE_LOG_FORMAT, value: json }
            {{- range $key, $value := .Values.config }}
            {{- /* Helm reads all numbers as floats, and would print a million as 1e+06. */}}
            {{- $text := kindIs "float64" $value | ternary (int64 $value) $value }}
            - { name: QUORATE_{{ $key | trimPrefix "quorate." | replace "." "_" }}, value: {{ quote $text }} }
            {{- end }}
          ports:
            - { name: peer, containerPort: 2888 }
            - { name: http, containerPort: 8080 }
            {{- include "quorate.clientPorts" . | trim | replace "port:" "containerPort:" | nindent 12 }}
          # A member that has no leader is alive and must not be restarted; it only gets no clients.
          livenessProbe:
            httpGet: { path: /livez, port: http }
            initialDelaySeconds: 30
            failureThreshold: 6
          readinessProbe:
            httpGet: { path: /readyz, port: http }
            periodSeconds: 5
          resources: {{ toJson .Values.resources }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: tmp, mountPath: /tmp }
            - { name: peers, mountPath: /tls/peers, readOnly: true }
            {{- if $clientTls }}
            - { name: clients, mountPath: /tls/clients, readOnly: true }
            {{- end }}
            {{- range $number, $secret := .Values.secrets }}
            - { name: secret-{{ $number }}, mountPath: /secrets/{{ $secret }}, readOnly: true }
            {{- end }}
      volumes:
        - { name: tmp, emptyDir: {} }
        - { name: peers, secret: { secretName: {{ .Values.peerTls.existingSecret | default (print $name "-peers") }}, defaultMode: 0440 } }
        {{- if $clientTls }}
        - { name: clients, secret: { secretName: {{ $clientTls }}, defaultMode: 0440 } }
        {{- end }}
        {{- range $number, $secret := .Values.secrets }}
        - { name: secret-{{ $number }}, secret: { secretName: {{ $secret }}, defaultMode: 0440 } }
        {{- end }}
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ . }}
        {{- end }}
        resources:
          requests: { storage: {{ .Values.storage.size }} }
