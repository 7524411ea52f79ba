apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: rowel-agent
spec:
  selector:
    matchLabels:
      app.kubernetes.io/name: rowel-agent
  # Jobs end with the pod that they run in: drain a node, then delete its pod.
  updateStrategy:
    type: OnDelete
  template:
    metadata:
      labels:
        app.kubernetes.io/name: rowel-agent
    spec:
      nodeSelector:
        rowel.dev/agent: "true"
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: 60
      containers:
        - name: agent
          image: rowel-agent
          args: [agent, --config, /etc/rowel/config.hcl]
          ports:
            - name: steps
              containerPort: 6824
          env:
            - name: NODE_NAME
              valueFrom:
                fieldRef:
                  fieldPath: spec.nodeName
            - name: POD_NAMESPACE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.namespace
          securityContext:
            privileged: true # becomes the users whose jobs it runs, and limits them by control groups
          volumeMounts:
            - name: data
              mountPath: /var/lib/rowel
            - name: config
              mountPath: /etc/rowel
              readOnly: true
            - name: tls
              mountPath: /etc/rowel-tls
              readOnly: true
      volumes:
        - name: data
          hostPath:
            path: /var/lib/rowel
            type: DirectoryOrCreate
        - name: config
          secret:
            secretName: rowel-agent-config
        # ca.pem, and NODE.pem and NODE.key of every node.
        - name: tls
          secret:
            secretName: rowel-agent-tls
            defaultMode: 0400
