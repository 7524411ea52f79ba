apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: rowel
spec:
  serviceName: rowel
  replicas: 1
  # Start all pods at once: an empty controller is not ready until its peers are running.
  podManagementPolicy: Parallel
  template:
    spec:
      serviceAccountName: rowel
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: 60
      securityContext:
        runAsNonRoot: true
        runAsUser: 6817
        runAsGroup: 6817
        fsGroup: 6817
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile:
          type: RuntimeDefault
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels:
                    app.kubernetes.io/name: rowel
      containers:
        - name: controller
          image: rowel
          args: [controller, --config, /etc/rowel/config.hcl]
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: POD_NAMESPACE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.namespace
            # For SLURM_RESUME_FILE. /tmp is read-only, and an emptyDir there would make `kubectl drain` refuse the pod.
            - name: TMPDIR
              value: /var/lib/rowel
            # config.hcl reads these two; the components metrics and join-tokens change them.
            - name: METRICS_LISTEN
              value: 127.0.0.1:6822
            - name: CA_KEY_FILE
              value: ""
          ports:
            - name: api
              containerPort: 6817
            - name: raft
              containerPort: 6821
            - name: probes
              containerPort: 6823
          # Allow five minutes to load a large state. /readyz shows the progress.
          startupProbe:
            httpGet:
              path: /livez
              port: probes
            periodSeconds: 1
            failureThreshold: 300
          livenessProbe:
            httpGet:
              path: /livez
              port: probes
            periodSeconds: 5
            failureThreshold: 3
          readinessProbe:
            httpGet:
              path: /readyz
              port: probes
            periodSeconds: 1
            failureThreshold: 1
          resources:
            requests:
              cpu: 500m
              memory: 512Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - name: data
              mountPath: /var/lib/rowel
            - name: config
              mountPath: /etc/rowel
              readOnly: true
            - name: tls
              mountPath: /etc/rowel-tls
              readOnly: true
            - name: accounts
              mountPath: /etc/passwd
              subPath: passwd
              readOnly: true
            - name: accounts
              mountPath: /etc/group
              subPath: group
              readOnly: true
      volumes:
        - name: config
          secret:
            secretName: rowel-config
        # ca.pem, and POD.pem and POD.key of every controller. Any one of these keys gives full control of the cluster,
        # so mounting them separately (subPathExpr) would protect nothing, and would stop updates of the files.
        - name: tls
          secret:
            secretName: rowel-tls
            defaultMode: 0440
        # Maps the names of network users to the UID and GID of their jobs.
        - name: accounts
          configMap:
            name: rowel-accounts
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests:
            storage: 20Gi
