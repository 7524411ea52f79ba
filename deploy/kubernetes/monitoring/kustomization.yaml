# Three controllers that Prometheus can scrape.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../ha
components:
  - ../components/metrics
