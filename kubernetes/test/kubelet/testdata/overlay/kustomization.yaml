# The site's overlay and the operator, adapted to an emulated node whose only CPU must stay free for a RowelJob.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../../../testdata/site
  - ../../../../../deploy/kubernetes/operator
  - volumes.yaml
images:
  - {name: rowel, newName: localhost/rowel, newTag: test}
  - {name: rowel-agent, newName: localhost/agent, newTag: test}
replicas:
  - {name: rowel-operator, count: 0} # the test starts it later
patches:
  - target: {kind: StatefulSet, name: rowel}
    patch: |
      - {op: replace, path: /spec/template/spec/containers/0/resources/requests/cpu, value: "0"}
      - {op: add, path: /spec/template/spec/containers/0/env/-, value: {name: GODEBUG, value: tlsmlkem=0}} # cheaper handshakes
      - {op: add, path: /spec/template/spec/containers/0/startupProbe/periodSeconds, value: 5}
      - {op: add, path: /spec/template/spec/containers/0/startupProbe/timeoutSeconds, value: 20}
      - {op: add, path: /spec/template/spec/containers/0/livenessProbe/timeoutSeconds, value: 20}
      - {op: add, path: /spec/template/spec/containers/0/readinessProbe/timeoutSeconds, value: 20}
  - target: {kind: Deployment, name: rowel-operator}
    patch: |
      - {op: add, path: /spec/template/spec/containers/0/livenessProbe/timeoutSeconds, value: 20}
      - {op: add, path: /spec/template/spec/containers/0/livenessProbe/failureThreshold, value: 30}
      - {op: replace, path: /spec/template/spec/containers/0/resources/requests/cpu, value: "0"}
      - {op: add, path: /spec/template/spec/containers/0/readinessProbe/timeoutSeconds, value: 20}
  # The operator registers the node under its Kubernetes name, so the agent needs another.
  - target: {kind: DaemonSet, name: rowel-agent}
    patch: |
      - {op: test, path: /spec/template/spec/containers/0/env/0/name, value: NODE_NAME}
      - {op: replace, path: /spec/template/spec/containers/0/env/0, value: {name: NODE_NAME, value: n1}}
