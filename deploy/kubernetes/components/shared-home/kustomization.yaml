# Mounts the PersistentVolumeClaim rowel-home at /home in agent pods. Create that claim, with the access mode
# ReadWriteMany, for the site's shared file system.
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
                  - name: home
                    mountPath: /home
            volumes:
              - name: home
                persistentVolumeClaim:
                  claimName: rowel-home
