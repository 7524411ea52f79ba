apiVersion: apps/v1
kind: Deployment
metadata:
  name: rowel-web
  namespace: rowel
spec:
  selector:
    matchLabels:
      app.kubernetes.io/name: rowel-web
  template:
    metadata:
      labels:
        app.kubernetes.io/name: rowel-web
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 65534
        runAsGroup: 65534
        fsGroup: 65534
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: web
          image: rowel
          args: [web, --config, /etc/rowel/config.hcl]
          ports:
            - name: https
              containerPort: 6820
          # Neither probe depends on the controllers: the console must be reachable when they fail.
          livenessProbe:
            httpGet: {path: /livez, port: https, scheme: HTTPS}
            timeoutSeconds: 5
          readinessProbe:
            httpGet: {path: /livez, port: https, scheme: HTTPS}
            timeoutSeconds: 5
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
            - {name: config, mountPath: /etc/rowel, readOnly: true}
            - {name: ca, mountPath: /etc/rowel-tls, readOnly: true}
            - {name: tls, mountPath: /etc/rowel-web-tls, readOnly: true}
            - {name: accounts, mountPath: /etc/passwd, subPath: passwd, readOnly: true}
            - {name: accounts, mountPath: /etc/group, subPath: group, readOnly: true}
      volumes:
        - name: config
          secret:
            secretName: rowel-web-config
            defaultMode: 0440
        # Only the CA's certificate, and no controller's key.
        - name: ca
          secret:
            secretName: rowel-tls
            items: [{key: ca.pem, path: ca.pem}]
        - name: tls
          secret:
            secretName: rowel-web-tls
            defaultMode: 0440
        - name: accounts
          configMap:
            name: rowel-accounts
---
apiVersion: v1
kind: Service
metadata:
  name: rowel-web
  namespace: rowel
spec:
  selector:
    app.kubernetes.io/name: rowel-web
  ports:
    - name: https
      port: 443
      targetPort: https
