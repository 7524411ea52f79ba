# A pod from which to copy backups, because the image rowel has no shell. No overlay includes it; see docs/kubernetes.md.
apiVersion: v1
kind: Pod
metadata:
  name: rowel-backup-reader
spec:
  restartPolicy: Never
  automountServiceAccountToken: false
  terminationGracePeriodSeconds: 0
  securityContext:
    runAsNonRoot: true
    runAsUser: 6817
    runAsGroup: 6817
    seccompProfile:
      type: RuntimeDefault
  containers:
    - name: reader
      image: busybox
      command: [sleep, "3600"]
      workingDir: /var/backups/rowel
      securityContext:
        allowPrivilegeEscalation: false
        readOnlyRootFilesystem: true
        capabilities:
          drop: [ALL]
      volumeMounts:
        - name: backups
          mountPath: /var/backups/rowel
          readOnly: true
  volumes:
    - name: backups
      persistentVolumeClaim:
        claimName: rowel-backups
