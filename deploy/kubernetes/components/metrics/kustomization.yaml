# Lets Prometheus scrape the controllers on port 6822. The endpoint has no authentication, so the NetworkPolicy admits
# only the namespace "monitoring". To admit another one, add a NetworkPolicy for it.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  - patch: |
      apiVersion: apps/v1
      kind: StatefulSet
      metadata:
        name: rowel
      spec:
        template:
          metadata:
            annotations:
              prometheus.io/scrape: "true"
              prometheus.io/port: "6822"
          spec:
            containers:
              - name: controller
                env:
                  - name: METRICS_LISTEN
                    value: ":6822"
                ports:
                  - name: metrics
                    containerPort: 6822
  - target:
      kind: NetworkPolicy
      name: rowel
    patch: |
      - op: add
        path: /spec/ingress/-
        value:
          from:
            - namespaceSelector:
                matchLabels:
                  kubernetes.io/metadata.name: monitoring
          ports:
            - port: metrics
