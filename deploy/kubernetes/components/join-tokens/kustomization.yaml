# Gives the controllers the CA's key, from "ca.key" in the Secret rowel-ca-key. With it they issue certificates for join
# tokens, and renew their own and the agents' certificates.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  - patch: |
      apiVersion: apps/v1
      kind: StatefulSet
      metadata:
        name: rowel
      spec:
        template:
          spec:
            containers:
              - name: controller
                env:
                  - name: CA_KEY_FILE
                    value: /etc/rowel-ca/ca.key
                volumeMounts:
                  - name: ca-key
                    mountPath: /etc/rowel-ca
                    readOnly: true
            volumes:
              - name: ca-key
                secret:
                  secretName: rowel-ca-key
                  defaultMode: 0440
