# The headless Service gives each controller a DNS name. It includes unready pods, because a controller must reach its
# peers to become ready.
apiVersion: v1
kind: Service
metadata:
  name: rowel
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  ports:
    - name: raft
      port: 6821
      targetPort: raft
    - name: api
      port: 6817
      targetPort: api
---
# The Service for clients, agents and the operator. It includes only ready controllers.
apiVersion: v1
kind: Service
metadata:
  name: rowel-client
spec:
  ports:
    - name: api
      port: 6817
      targetPort: api
