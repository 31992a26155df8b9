# No traffic is allowed in either direction.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: ringfleet-loadtest
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: ringfleet-loadtest
  policyTypes: [Ingress, Egress]
