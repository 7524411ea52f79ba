# Agents that run jobs as processes in their own pod, on nodes labelled rowel.dev/agent=true.
# The image must contain the software that jobs use: see deploy/agent.Containerfile.
# Agents enrol with a join token, so the controllers need ../components/join-tokens.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: rowel
resources:
  - agents.yaml
secretGenerator:
  - name: rowel-agent-config
    files:
      - config.hcl
