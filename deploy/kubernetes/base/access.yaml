apiVersion: v1
kind: ServiceAccount
metadata:
  name: rowel
automountServiceAccountToken: false
---
# The selectors in this file are explicit, because kustomize does not create them for these two kinds.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: rowel
spec:
  selector:
    matchLabels:
      app.kubernetes.io/name: rowel
  maxUnavailable: 1
  # All controllers are unready while there is no leader. AlwaysAllow would let a drain evict them all at that moment.
  unhealthyPodEvictionPolicy: IfHealthyBudget
---
# Only controllers can reach the Raft port. The API authenticates its clients, and load balancers may use the probes.
# Agents and job pods are not selected, so their traffic is not restricted.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: rowel
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: rowel
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: rowel
      ports:
        - port: raft
    - ports:
        - port: api
        - port: probes
