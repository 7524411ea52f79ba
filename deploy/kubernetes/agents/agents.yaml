apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: rowel-agent
spec:
  selector:
    matchLabels:
      app.kubernetes.io/name: rowel-agent
  # Deleting the pod kills its jobs. To update a node, drain it in Rowel first, then delete its pod.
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
            privileged: true # to run jobs as their users, in cgroups
          volumeMounts:
            - name: data
              mountPath: /var/lib/rowel
            - name: config
              mountPath: /etc/rowel
              readOnly: true
            - name: join-token
              mountPath: /etc/rowel-join
              readOnly: true
      volumes:
        - name: data
          hostPath:
            path: /var/lib/rowel
            type: DirectoryOrCreate
        - name: config
          secret:
            secretName: rowel-agent-config
        # The key "token" holds the output of `rowel join-token agent NODES`. Optional, so that it can be deleted once
        # all nodes have enrolled.
        - name: join-token
          secret:
            secretName: rowel-join-token
            optional: true
            defaultMode: 0400
