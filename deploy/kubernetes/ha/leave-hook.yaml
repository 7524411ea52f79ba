apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: rowel
spec:
  # Kubernetes cannot tell whether a pod's volume is the last copy, as it is at zero replicas.
  persistentVolumeClaimRetentionPolicy:
    whenScaled: Retain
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
