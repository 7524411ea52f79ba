apiVersion: apps/v1
kind: Deployment
metadata:
  name: rowel-operator
spec:
  replicas: 2 # one leads, one stands by
  selector:
    matchLabels:
      app.kubernetes.io/name: rowel-operator
  template:
    metadata:
      labels:
        app.kubernetes.io/name: rowel-operator
    spec:
      serviceAccountName: rowel-operator
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 65534
        runAsGroup: 65534
        fsGroup: 65534
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: operator
          image: rowel
          command: [/rowel-operator]
          args: [--ca, /etc/rowel-tls/ca.pem, --cert, /etc/rowel-tls/rowel-operator.pem, --key, /etc/rowel-tls/rowel-operator.key]
          env:
            - name: ROWEL_ADDR
              value: rowel-client:6817
            - name: POD_NAMESPACE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.namespace
          ports:
            - name: probes
              containerPort: 6823
          livenessProbe:
            httpGet:
              path: /livez
              port: probes
          readinessProbe:
            httpGet:
              path: /readyz
              port: probes
          resources:
            requests:
              cpu: 100m
              memory: 128Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - name: tls
              mountPath: /etc/rowel-tls
              readOnly: true
      volumes:
        # ca.pem, rowel-operator.pem and rowel-operator.key.
        - name: tls
          secret:
            secretName: rowel-operator-tls
            defaultMode: 0440
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: rowel-operator
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: rowel-operator
rules:
  - apiGroups: [rowel.dev]
    resources: [roweljobs]
    verbs: [get, list, watch, patch]
  - apiGroups: [rowel.dev]
    resources: [roweljobs/status, roweljobs/finalizers]
    verbs: [get, update, patch]
  - apiGroups: [""]
    resources: [pods, services]
    verbs: [get, list, watch, create, patch, delete]
  - apiGroups: [""]
    resources: [pods/log, nodes, namespaces, events]
    verbs: [get, list, watch]
  - apiGroups: [""]
    resources: [persistentvolumeclaims]
    verbs: [get]
  - apiGroups: [events.k8s.io]
    resources: [events]
    verbs: [create, patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: rowel-operator
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: rowel-operator
subjects:
  - kind: ServiceAccount
    name: rowel-operator
    namespace: rowel
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: rowel-operator
rules:
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    verbs: [get, create, update]
  - apiGroups: ["", events.k8s.io]
    resources: [events]
    verbs: [create, patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: rowel-operator
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: rowel-operator
subjects:
  - kind: ServiceAccount
    name: rowel-operator
