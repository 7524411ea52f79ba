# Replaces /etc/passwd and /etc/group of agent pods with the ConfigMap rowel-accounts. List the controllers and the
# agents in the same overlay, so that kustomize gives both the ConfigMap's generated name.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  - patch: |
      apiVersion: apps/v1
      kind: DaemonSet
      metadata:
        name: rowel-agent
      spec:
        template:
          spec:
            containers:
              - name: agent
                volumeMounts:
                  - name: accounts
                    mountPath: /etc/passwd
                    subPath: passwd
                    readOnly: true
                  - name: accounts
                    mountPath: /etc/group
                    subPath: group
                    readOnly: true
            volumes:
              - name: accounts
                configMap:
                  name: rowel-accounts
