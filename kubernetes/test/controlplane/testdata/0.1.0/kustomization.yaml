resources: [rendered.yaml]
