# Where the nodes send events: webhooks at TCP 443, and NATS. For a receiver in this Kubernetes cluster, add the port of
# its pods, not of its service. Restrict the rule to the receivers' addresses or namespaces if you can ("to").
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: ringfleet-events
  namespace: ringfleet # an overlay's own namespace replaces it
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: ringfleet
      app.kubernetes.io/component: node
  policyTypes: [Egress]
  egress:
    - ports:
        - {protocol: TCP, port: 443}
        - {protocol: TCP, port: 4222}
