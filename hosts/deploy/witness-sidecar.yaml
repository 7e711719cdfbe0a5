# An application with a witness as its sidecar: hosts/docs/operating/witness.md. When the "billing" container crashes or is killed, its
# locks pass to another pod immediately. If the pod or its node is lost, the session timeout applies.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: billing
spec:
  replicas: 3
  selector:
    matchLabels: { app: billing }
  template:
    metadata:
      labels: { app: billing }
    spec:
      shareProcessNamespace: true
      enableServiceLinks: false
      # Both containers run as the same user, because session files are readable only by their owner.
      securityContext: { runAsNonRoot: true, runAsUser: 65532, runAsGroup: 65532, seccompProfile: { type: RuntimeDefault } }
      initContainers:
        - name: witness
          image: quorate:0.1.0
          args: [witness, /run/quorate-sessions, --wait, "60"]
          restartPolicy: Always   # a sidecar: it starts before the application, and stops after it
          resources:
            requests: { cpu: 10m, memory: 32Mi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: sessions, mountPath: /run/quorate-sessions }
      containers:
        - name: billing
          image: billing:1.0
          env:
            - name: ConnectionStrings__quorate
              value: quorate-0:2181,quorate-1:2181,quorate-2:2181
            - { name: QuorateClient__SessionDirectory, value: /run/quorate-sessions }
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: sessions, mountPath: /run/quorate-sessions }
      volumes:
        - name: sessions
          emptyDir: { medium: Memory, sizeLimit: 4Mi }
