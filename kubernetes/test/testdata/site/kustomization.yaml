# An overlay as a site writes it, with every component but web.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../../../../deploy/kubernetes/ha
  - ../../../../deploy/kubernetes/agents
components:
  - ../../../../deploy/kubernetes/components/join-tokens
  - ../../../../deploy/kubernetes/components/metrics
  - ../../../../deploy/kubernetes/components/agent-accounts
  - ../../../../deploy/kubernetes/components/shared-home
configMapGenerator:
  - name: rowel-accounts
    behavior: replace
    files: [passwd, group]
