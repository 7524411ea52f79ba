apiVersion: v1
kind: ServiceAccount
metadata:
  name: rowel
automountServiceAccountToken: false
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: rowel
spec:
  maxUnavailable: 1
---
# Raft is for controllers alone. Who may use the API, certificates say; the kubelet reaches
# probes whatever stands here, other load balancers by it.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: rowel
spec:
  podSelector: {}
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
        - port: steps # of agents, for each other and for srun
