# The output of `kubectl kustomize` for the overlays ha and agents of Rowel 0.1.0.
apiVersion: v1
automountServiceAccountToken: false
kind: ServiceAccount
metadata:
  labels:
    app.kubernetes.io/name: rowel
  name: rowel
  namespace: rowel
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: rowel-leave
  namespace: rowel
rules:
- apiGroups:
  - apps
  resourceNames:
  - rowel
  resources:
  - statefulsets/scale
  verbs:
  - get
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: rowel-leave
  namespace: rowel
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: rowel-leave
subjects:
- kind: ServiceAccount
  name: rowel
  namespace: rowel
---
apiVersion: v1
data:
  group: |
    root:x:0:
    rowel:x:6817:
    nobody:x:65534:
  passwd: |
    root:x:0:0::/:
    rowel:x:6817:6817::/var/lib/rowel:
    rowel-operator:x:65534:65534::/:
kind: ConfigMap
metadata:
  labels:
    app.kubernetes.io/name: rowel
  name: rowel-accounts-82fh69h48h
  namespace: rowel
---
apiVersion: v1
data:
  config.hcl: |
    YXBpIHsKICBhZHZlcnRpc2UgPSAiJHtlbnYuUE9EX05BTUV9LnJvd2VsLiR7ZW52LlBPRF
    9OQU1FU1BBQ0V9LnN2Yzo2ODE3Igp9CgojIE1vcmUgdGhhbiB0aGVzZSB0aHJlZSBqb2lu
    IGJ5IHRoZW1zZWx2ZXMuIEZld2VyOiBzY2FsZSBkb3duIHdpdGgga3ViZWN0bCwgdGhlbi
    B0YWtlIHRoZW0gb3V0IGhlcmUuCnJhZnQgewogIGFkdmVydGlzZSA9ICIke2Vudi5QT0Rf
    TkFNRX0ucm93ZWwuJHtlbnYuUE9EX05BTUVTUEFDRX0uc3ZjOjY4MjEiCiAgcGVlcnMgPS
    BbCiAgICAicm93ZWwtMC5yb3dlbC4ke2Vudi5QT0RfTkFNRVNQQUNFfS5zdmM6NjgyMSIs
    CiAgICAicm93ZWwtMS5yb3dlbC4ke2Vudi5QT0RfTkFNRVNQQUNFfS5zdmM6NjgyMSIsCi
    AgICAicm93ZWwtMi5yb3dlbC4ke2Vudi5QT0RfTkFNRVNQQUNFfS5zdmM6NjgyMSIsCiAg
    XQp9Cgp0bHMgewogIGNhICAgPSAiL2V0Yy9yb3dlbC10bHMvY2EucGVtIgogIGNlcnQgPS
    AiL2V0Yy9yb3dlbC10bHMvJHtlbnYuUE9EX05BTUV9LnBlbSIKICBrZXkgID0gIi9ldGMv
    cm93ZWwtdGxzLyR7ZW52LlBPRF9OQU1FfS5rZXkiCn0K
kind: Secret
metadata:
  name: rowel-config-hbk2h9f58h
  namespace: rowel
type: Opaque
---
apiVersion: v1
kind: Service
metadata:
  labels:
    app.kubernetes.io/name: rowel
  name: rowel
  namespace: rowel
spec:
  clusterIP: None
  ports:
  - name: raft
    port: 6821
    targetPort: raft
  - name: api
    port: 6817
    targetPort: api
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: rowel
---
apiVersion: v1
kind: Service
metadata:
  labels:
    app.kubernetes.io/name: rowel
  name: rowel-client
  namespace: rowel
spec:
  ports:
  - name: api
    port: 6817
    targetPort: api
  selector:
    app.kubernetes.io/name: rowel
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  labels:
    app.kubernetes.io/name: rowel
  name: rowel
  namespace: rowel
spec:
  persistentVolumeClaimRetentionPolicy:
    whenDeleted: Retain
    whenScaled: Delete
  podManagementPolicy: Parallel
  replicas: 3
  selector:
    matchLabels:
      app.kubernetes.io/name: rowel
  serviceName: rowel
  template:
    metadata:
      labels:
        app.kubernetes.io/name: rowel
    spec:
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
          - podAffinityTerm:
              labelSelector:
                matchLabels:
                  app.kubernetes.io/name: rowel
              topologyKey: kubernetes.io/hostname
            weight: 100
      automountServiceAccountToken: true
      containers:
      - args:
        - controller
        - --config
        - /etc/rowel/config.hcl
        env:
        - name: POD_NAME
          valueFrom:
            fieldRef:
              fieldPath: metadata.name
        - name: POD_NAMESPACE
          valueFrom:
            fieldRef:
              fieldPath: metadata.namespace
        image: rowel
        lifecycle:
          preStop:
            exec:
              command:
              - /rowel-operator
              - leave
        livenessProbe:
          failureThreshold: 3
          httpGet:
            path: /livez
            port: probes
          periodSeconds: 5
        name: controller
        ports:
        - containerPort: 6817
          name: api
        - containerPort: 6821
          name: raft
        - containerPort: 6823
          name: probes
        readinessProbe:
          failureThreshold: 1
          httpGet:
            path: /readyz
            port: probes
          periodSeconds: 1
        resources:
          requests:
            cpu: 500m
            memory: 512Mi
        securityContext:
          allowPrivilegeEscalation: false
          capabilities:
            drop:
            - ALL
          readOnlyRootFilesystem: true
        startupProbe:
          failureThreshold: 300
          httpGet:
            path: /livez
            port: probes
          periodSeconds: 1
        volumeMounts:
        - mountPath: /var/lib/rowel
          name: data
        - mountPath: /etc/rowel
          name: config
          readOnly: true
        - mountPath: /etc/rowel-tls
          name: tls
          readOnly: true
        - mountPath: /etc/passwd
          name: accounts
          readOnly: true
          subPath: passwd
        - mountPath: /etc/group
          name: accounts
          readOnly: true
          subPath: group
      enableServiceLinks: false
      securityContext:
        fsGroup: 6817
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 6817
        runAsNonRoot: true
        runAsUser: 6817
        seccompProfile:
          type: RuntimeDefault
      serviceAccountName: rowel
      terminationGracePeriodSeconds: 60
      volumes:
      - name: config
        secret:
          secretName: rowel-config-hbk2h9f58h
      - name: tls
        secret:
          defaultMode: 288
          secretName: rowel-tls
      - configMap:
          name: rowel-accounts-82fh69h48h
        name: accounts
  volumeClaimTemplates:
  - metadata:
      labels:
        app.kubernetes.io/name: rowel
      name: data
    spec:
      accessModes:
      - ReadWriteOnce
      resources:
        requests:
          storage: 20Gi
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  labels:
    app.kubernetes.io/name: rowel
  name: rowel
  namespace: rowel
spec:
  maxUnavailable: 1
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  labels:
    app.kubernetes.io/name: rowel
  name: rowel
  namespace: rowel
spec:
  ingress:
  - from:
    - podSelector:
        matchLabels:
          app.kubernetes.io/name: rowel
    ports:
    - port: raft
  - ports:
    - port: api
    - port: probes
  podSelector: {}
  policyTypes:
  - Ingress
---
apiVersion: v1
data:
  config.hcl: |
    bmFtZSA9IGVudi5OT0RFX05BTUUKCmFnZW50IHsKICBjb250cm9sbGVycyA9IFsicm93ZW
    wtY2xpZW50LiR7ZW52LlBPRF9OQU1FU1BBQ0V9LnN2Yzo2ODE3Il0KfQoKdGxzIHsKICBj
    YSAgID0gIi9ldGMvcm93ZWwtdGxzL2NhLnBlbSIKICBjZXJ0ID0gIi9ldGMvcm93ZWwtdG
    xzLyR7ZW52Lk5PREVfTkFNRX0ucGVtIgogIGtleSAgPSAiL2V0Yy9yb3dlbC10bHMvJHtl
    bnYuTk9ERV9OQU1FfS5rZXkiCn0K
kind: Secret
metadata:
  name: rowel-agent-config-9m6cdmt55h
  namespace: rowel
type: Opaque
---
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: rowel-agent
  namespace: rowel
spec:
  selector:
    matchLabels:
      app.kubernetes.io/name: rowel-agent
  template:
    metadata:
      labels:
        app.kubernetes.io/name: rowel-agent
    spec:
      automountServiceAccountToken: false
      containers:
      - args:
        - agent
        - --config
        - /etc/rowel/config.hcl
        env:
        - name: NODE_NAME
          valueFrom:
            fieldRef:
              fieldPath: spec.nodeName
        - name: POD_NAMESPACE
          valueFrom:
            fieldRef:
              fieldPath: metadata.namespace
        image: rowel-agent
        name: agent
        securityContext:
          privileged: true
        volumeMounts:
        - mountPath: /var/lib/rowel
          name: data
        - mountPath: /etc/rowel
          name: config
          readOnly: true
        - mountPath: /etc/rowel-tls
          name: tls
          readOnly: true
      enableServiceLinks: false
      nodeSelector:
        rowel.dev/agent: "true"
      terminationGracePeriodSeconds: 60
      volumes:
      - hostPath:
          path: /var/lib/rowel
          type: DirectoryOrCreate
        name: data
      - name: config
        secret:
          secretName: rowel-agent-config-9m6cdmt55h
      - name: tls
        secret:
          defaultMode: 256
          secretName: rowel-agent-tls
  updateStrategy:
    type: OnDelete
