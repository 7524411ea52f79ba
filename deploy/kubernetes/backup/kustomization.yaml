# Nightly backups, which ../single and ../ha include. They are not in ../base, whose label would put their pods in its Services.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: rowel
labels:
  - includeTemplates: true
    pairs:
      app.kubernetes.io/name: rowel-backup
resources:
  - backup.yaml
