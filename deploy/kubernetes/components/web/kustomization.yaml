# The web console and Slurm's REST API, behind the Service rowel-web. It needs the TLS Secret rowel-web-tls, whose
# certificate has the host names that users open.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - web.yaml
secretGenerator:
  - name: rowel-web-config
    namespace: rowel
    files:
      - config.hcl
