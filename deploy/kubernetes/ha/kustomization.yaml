# Three controllers (high availability). The cluster survives the loss of one, including its volume.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: rowel
resources:
  - ../base
  - ../backup
  - leave.yaml
replicas:
  - name: rowel
    count: 3
secretGenerator:
  - name: rowel-config
    files:
      - config.hcl
patches:
  - path: leave-hook.yaml
