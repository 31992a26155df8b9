# These policies list all traffic that is allowed to and from a node. The kubelet's probes come from the machine itself,
# which network plugins let through.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: ringfleet-nodes
spec:
  podSelector: &nodes
    matchLabels:
      app.kubernetes.io/name: ringfleet
      app.kubernetes.io/component: node
  policyTypes: [Ingress, Egress]
  ingress:
    - from: &peers
        - podSelector: *nodes
      ports: &between
        - {protocol: TCP, port: 7946}
        - {protocol: UDP, port: 7946}
        - {protocol: TCP, port: 7947}
  egress:
    - to: *peers
      ports: *between
    - ports: # DNS, wherever the cluster runs it
        - {protocol: UDP, port: 53}
        - {protocol: TCP, port: 53}
---
# Allows clients from anywhere. If you can, restrict this to the pods of the load balancer or the ingress controller.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: ringfleet-clients
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: ringfleet
      app.kubernetes.io/component: node
  policyTypes: [Ingress]
  ingress:
    - ports:
        - {protocol: TCP, port: 8080}
---
# Allows the operator address only from the namespace of Prometheus.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: ringfleet-scrape
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: ringfleet
      app.kubernetes.io/component: node
  policyTypes: [Ingress]
  ingress:
    - from:
        - namespaceSelector:
            matchLabels:
              kubernetes.io/metadata.name: monitoring
      ports:
        - {protocol: TCP, port: 9090}
