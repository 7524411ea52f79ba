# The RowelJob resource, and the operator that runs jobs as pods.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: rowel
resources:
  - rowel.dev_roweljobs.yaml
  - operator.yaml
  - user-roles.yaml
