apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: rowel
spec:
  # A removed controller can rejoin only as a new server, with an empty volume.
  persistentVolumeClaimRetentionPolicy:
    whenScaled: Delete
    whenDeleted: Retain
  template:
    spec:
      automountServiceAccountToken: true
      containers:
        - name: controller
          lifecycle:
            preStop:
              exec:
                command: [/rowel-operator, leave]
