# Three members in a Kubernetes cluster. They talk to each other over TLS, with a certificate for the three names
# quorate-0.quorate-members to quorate-2.quorate-members (../../docs/operating/security.md#certificates-for-members). Create its secret first:
#
#   kubectl create secret generic quorate-peers --from-file=member.pem --from-file=ca.pem
#   kubectl apply -f quorate.yaml
#
# To renew the certificate, update the secret. No pod needs a restart.
# Clients connect to quorate:2181. A pod knows by its host name which server line is its own.
apiVersion: v1
kind: Service
metadata:
  name: quorate
  labels: { app: quorate }
spec:
  selector: { app: quorate }
  ports:
    - { name: client, port: 2181 }
---
# The names of the members. They must be known before a member is ready: members find each other first.
apiVersion: v1
kind: Service
metadata:
  name: quorate-members
  labels: { app: quorate }
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app: quorate }
  ports:
    - { name: peer, port: 2888 }
    - { name: client, port: 2181 }
    - { name: http, port: 8080 }
---
# Two of the three members must run, so only one may be taken away at a time.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: quorate
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app: quorate }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: quorate
  labels: { app: quorate }
spec:
  serviceName: quorate-members
  replicas: 3
  podManagementPolicy: Parallel
  selector:
    matchLabels: { app: quorate }
  template:
    metadata:
      labels: { app: quorate }
      annotations: { prometheus.io/scrape: "true", prometheus.io/port: "8080" }
    spec:
      # Kubernetes would describe the service in variables such as QUORATE_PORT, which the server takes for settings.
      enableServiceLinks: false
      terminationGracePeriodSeconds: 30
      securityContext: { runAsNonRoot: true, runAsUser: 65532, runAsGroup: 65532, fsGroup: 65532 }
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: { app: quorate }
      containers:
        - name: quorate
          image: quorate:0.1.0
          args: [serve]
          env:
            - { name: QUORATE_DATA_DIR, value: /data/quorate }
            - { name: QUORATE_SERVER_1, value: "quorate-0.quorate-members:2888:3888;2181" }
            - { name: QUORATE_SERVER_2, value: "quorate-1.quorate-members:2888:3888;2181" }
            - { name: QUORATE_SERVER_3, value: "quorate-2.quorate-members:2888:3888;2181" }
            - { name: QUORATE_SSL_QUORUM, value: "true" }
            - { name: QUORATE_SSL_QUORUM_KEY_STORE_LOCATION, value: /secrets/member.pem }
            - { name: QUORATE_SSL_QUORUM_TRUST_STORE_LOCATION, value: /secrets/ca.pem }
            # This port has only probes and metrics: no znodes, clients or settings.
            - { name: QUORATE_METRICS_PROVIDER_CLASS_NAME, value: org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider }
            - { name: QUORATE_METRICS_PROVIDER_HTTP_PORT, value: "8080" }
            - { name: QUORATE_METRICS_PROVIDER_HTTP_HOST, value: 0.0.0.0 }
            - { name: QUORATE_LOG_FORMAT, value: json }
          ports:
            - { name: client, containerPort: 2181 }
            - { name: peer, containerPort: 2888 }
            - { name: http, containerPort: 8080 }
          # A member that has no leader is alive and must not be restarted; it only gets no clients.
          livenessProbe:
            httpGet: { path: /livez, port: http }
            initialDelaySeconds: 30
            failureThreshold: 6
          readinessProbe:
            httpGet: { path: /readyz, port: http }
            periodSeconds: 5
          resources:
            requests: { cpu: 250m, memory: 512Mi }
            limits: { memory: 1Gi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: peers, mountPath: /secrets, readOnly: true }
            - { name: tmp, mountPath: /tmp }
      volumes:
        - name: peers
          secret: { secretName: quorate-peers, defaultMode: 0440 }
        - name: tmp
          emptyDir: {}
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 10Gi }
