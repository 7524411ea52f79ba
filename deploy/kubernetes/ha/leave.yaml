# The preStop hook reads the desired replica count to tell a scale-down from a restart. Controllers have no other
# permission (docs/decisions/0012-scaling-down.md).
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: rowel-leave
rules:
  - apiGroups: [apps]
    resources: [statefulsets/scale]
    resourceNames: [rowel]
    verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: rowel-leave
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: rowel-leave
subjects:
  - kind: ServiceAccount
    name: rowel
