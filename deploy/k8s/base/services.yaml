# Nodes find each other through this service. It includes pods that are not ready, because otherwise no pod could ever
# become ready.
apiVersion: v1
kind: Service
metadata:
  name: ringfleet-nodes
  labels:
    app.kubernetes.io/name: ringfleet
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: ringfleet
    app.kubernetes.io/component: node
  ports:
    - name: gossip
      port: 7946
      targetPort: gossip
      protocol: TCP
    - name: gossip-udp
      port: 7946
      targetPort: gossip-udp
      protocol: UDP
    - name: peers
      port: 7947
      targetPort: peers
      protocol: TCP
---
# Clients connect here: ws://ringfleet:8080/v1/connect. Terminate TLS in front of this service.
apiVersion: v1
kind: Service
metadata:
  name: ringfleet
  labels:
    app.kubernetes.io/name: ringfleet
spec:
  selector:
    app.kubernetes.io/name: ringfleet
    app.kubernetes.io/component: node
  ports:
    - name: clients
      port: 8080
      targetPort: clients
      protocol: TCP
      appProtocol: kubernetes.io/ws
---
# The health, metrics and status of each pod, for operators only. Everything except health and metrics needs a token.
# The service includes pods that are not ready, because their metrics show why.
apiVersion: v1
kind: Service
metadata:
  name: ringfleet-admin
  labels:
    app.kubernetes.io/name: ringfleet
    app.kubernetes.io/component: admin
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: ringfleet
    app.kubernetes.io/component: node
  ports:
    - name: admin
      port: 9090
      targetPort: admin
      protocol: TCP
