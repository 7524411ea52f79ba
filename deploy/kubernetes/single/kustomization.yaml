# One controller. Its volume holds the only copy of the cluster's state.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: rowel
resources:
  - ../base
  - ../backup
secretGenerator:
  - name: rowel-config
    files:
      - config.hcl
patches:
  # There is no quorum to protect, and an unready controller would otherwise block the drain of its node indefinitely.
  - patch: |
      apiVersion: policy/v1
      kind: PodDisruptionBudget
      metadata:
        name: rowel
      spec:
        unhealthyPodEvictionPolicy: AlwaysAllow
