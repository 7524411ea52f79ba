apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: rowel-backups
spec:
  accessModes: [ReadWriteOnce]
  resources:
    requests:
      storage: 50Gi
---
apiVersion: batch/v1
kind: CronJob
metadata:
  name: rowel-backup
spec:
  schedule: "17 2 * * *" # change --every with it
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      backoffLimit: 3
      activeDeadlineSeconds: 43200 # a Job that hangs would prevent all later ones
      template:
        spec:
          # The cluster reports a host's failure until the same host succeeds.
          hostname: rowel-backup
          restartPolicy: Never
          automountServiceAccountToken: false
          enableServiceLinks: false
          securityContext:
            runAsNonRoot: true
            runAsUser: 6817
            runAsGroup: 6817
            fsGroup: 6817
            fsGroupChangePolicy: OnRootMismatch
            seccompProfile:
              type: RuntimeDefault
          initContainers:
            - name: login
              image: rowel
              # rowel-0 is named because login takes the renewals of its certificate from it: they never reach the Secret.
              args: [login, "rowel-client:6817,rowel-0.rowel:6817", --ca, /etc/rowel-tls/ca.pem, --cert, /etc/rowel-tls/rowel-0.pem, --key, /etc/rowel-tls/rowel-0.key]
              env: &env
                - name: ROWEL_LOGIN # it has only the paths of the certificate and its key
                  value: /var/backups/rowel/login.json
              resources: &resources
                requests:
                  cpu: 100m
                  memory: 256Mi
              securityContext: &security
                allowPrivilegeEscalation: false
                readOnlyRootFilesystem: true
                capabilities:
                  drop: [ALL]
              volumeMounts: &mounts
                - name: backups
                  mountPath: /var/backups/rowel
                - name: tls
                  mountPath: /etc/rowel-tls
                  readOnly: true
          containers:
            - name: save
              image: rowel
              args: [backup, save, --every, 24h, --keep, "7", --retry-timeout, 1m, /var/backups/rowel]
              env: *env
              resources: *resources
              securityContext: *security
              volumeMounts: *mounts
          volumes:
            - name: backups
              persistentVolumeClaim:
                claimName: rowel-backups
            - name: tls
              secret:
                secretName: rowel-tls
                defaultMode: 0440
