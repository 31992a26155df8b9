# The nodes may reach TCP 443 anywhere. For a back end in this Kubernetes cluster, add the port of its pods, not of its
# service. Restrict the rule to the back end's addresses or namespace if you can ("to").
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: ringfleet-may-invite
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
