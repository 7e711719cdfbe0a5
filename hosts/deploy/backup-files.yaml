# A pod with the chart's backups at /backups, to list them and to copy them in and out: chart/README.md. The image of Quorate has no
# shell. Delete the pod afterwards: while it holds the volume, jobs on other nodes cannot mount it.
apiVersion: v1
kind: Pod
metadata:
  name: backup-files
spec:
  restartPolicy: Never
  terminationGracePeriodSeconds: 1
  automountServiceAccountToken: false
  # The first pod that uses a claim decides where its volume is made.
  affinity:
    podAffinity:
      preferredDuringSchedulingIgnoredDuringExecution:
        - weight: 100
          podAffinityTerm:
            topologyKey: kubernetes.io/hostname
            labelSelector:
              matchLabels: { statefulset.kubernetes.io/pod-name: quorate-0 }
  # As the chart's podSecurityContext, because only its owner can read a backup.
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
