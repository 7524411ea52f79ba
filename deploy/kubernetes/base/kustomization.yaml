# Resources common to all controller deployments. Apply ../single or ../ha, or an overlay based on them.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
labels:
  - includeSelectors: true
    pairs:
      app.kubernetes.io/name: rowel
resources:
  - controllers.yaml
  - services.yaml
  - access.yaml
configMapGenerator:
  - name: rowel-accounts
    files:
      - passwd
      - group
