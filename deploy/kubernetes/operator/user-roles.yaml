# Adds RowelJobs to the built-in roles. Creating a RowelJob runs pods in its namespace, which edit and admin already
# allow. No role includes the status: its job ID decides which job a deletion cancels.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: roweljobs-edit
  labels:
    rbac.authorization.k8s.io/aggregate-to-edit: "true"
    rbac.authorization.k8s.io/aggregate-to-admin: "true"
rules:
  - apiGroups: [rowel.dev]
    resources: [roweljobs]
    verbs: [get, list, watch, create, update, patch, delete, deletecollection]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: roweljobs-view
  labels:
    rbac.authorization.k8s.io/aggregate-to-view: "true"
rules:
  - apiGroups: [rowel.dev]
    resources: [roweljobs]
    verbs: [get, list, watch]
