# Mounts the chart's backups at /backups, so that you can list them and copy them in and out (see chart/README.md). The Quorate image has no
# shell. Delete the pod afterwards: while it holds the volume, jobs on other nodes cannot mount it.
apiVersion: v1
kind: Pod
metadata:
  name: backup-files
spec:
  restartPolicy: Never
  terminationGracePeriodSeconds: 1
  automountServiceAccountToken: false
  # The first pod to use a claim determines where its volume is provisioned.
  affinity:
    podAffinity:
      preferredDuringSchedulingIgnoredDuringExecution:
        - weight: 100
          podAffinityTerm:
            topologyKey: kubernetes.io/hostname
            labelSelector:
              matchLabels: { statefulset.kubernetes.io/pod-name: quorate-0 }
  # Must match the chart's podSecurityContext, because backups are readable only by their owner.
  securityContext:
    runAsNonRoot: true
    runAsUser: 65532
    runAsGroup: 65532
    fsGroup: 65532
    fsGroupChangePolicy: OnRootMismatch
    seLinuxOptions: { level: "s0:c218,c288" }
    seccompProfile: { type: RuntimeDefault }
  containers:
    - name: shell
      image: busybox:1.37
      command: [sleep, "3600"]
      resources:
        requests: { cpu: 20m, memory: 16Mi }
      securityContext:
        allowPrivilegeEscalation: false
        capabilities: { drop: [ALL] }
      volumeMounts:
        - { name: backups, mountPath: /backups }
  volumes:
    - { name: backups, persistentVolumeClaim: { claimName: quorate-backups } }
