apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../site
components:
  - ../../../../deploy/kubernetes/components/web
