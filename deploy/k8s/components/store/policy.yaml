# The nodes may reach TCP 5432 anywhere. Restrict the rule to the addresses or the namespace of the database if you can
# ("to").
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: ringfleet-store
  namespace: ringfleet # an overlay's own namespace replaces it
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: ringfleet
      app.kubernetes.io/component: node
  policyTypes: [Egress]
  egress:
    - ports:
        - {protocol: TCP, port: 5432}
