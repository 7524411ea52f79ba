# Local volumes, because the kubelet does not apply fsGroup to hostPath volumes.
apiVersion: v1
kind: PersistentVolume
metadata:
  name: data-0
spec:
  capacity: {storage: 20Gi}
  accessModes: [ReadWriteOnce]
  claimRef: {namespace: rowel, name: data-rowel-0}
  local: {path: /volumes/data-0}
  nodeAffinity:
    required:
      nodeSelectorTerms:
        - matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [guest]}]
---
apiVersion: v1
kind: PersistentVolume
metadata:
  name: data-1
spec:
  capacity: {storage: 20Gi}
  accessModes: [ReadWriteOnce]
  claimRef: {namespace: rowel, name: data-rowel-1}
  local: {path: /volumes/data-1}
  nodeAffinity:
    required:
      nodeSelectorTerms:
        - matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [guest]}]
---
apiVersion: v1
kind: PersistentVolume
metadata:
  name: data-2
spec:
  capacity: {storage: 20Gi}
  accessModes: [ReadWriteOnce]
  claimRef: {namespace: rowel, name: data-rowel-2}
  local: {path: /volumes/data-2}
  nodeAffinity:
    required:
      nodeSelectorTerms:
        - matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [guest]}]
---
apiVersion: v1
kind: PersistentVolume
metadata:
  name: home
spec:
  capacity: {storage: 1Gi}
  accessModes: [ReadWriteMany]
  claimRef: {namespace: rowel, name: rowel-home}
  local: {path: /volumes/home}
  nodeAffinity:
    required:
      nodeSelectorTerms:
        - matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [guest]}]
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: rowel-home
  namespace: rowel
spec:
  accessModes: [ReadWriteMany]
  resources:
    requests: {storage: 1Gi}
---
# The spare, for a controller that has lost its volume.
apiVersion: v1
kind: PersistentVolume
metadata:
  name: data-3
spec:
  capacity: {storage: 20Gi}
  accessModes: [ReadWriteOnce]
  local: {path: /volumes/data-3}
  nodeAffinity:
    required:
      nodeSelectorTerms:
        - matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [guest]}]
