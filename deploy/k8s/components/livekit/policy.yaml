# The nodes may reach TCP 443 and LiveKit's own port anywhere. Restrict the rule to LiveKit's addresses or namespace if
# you can ("to").
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: ringfleet-livekit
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
        - {protocol: TCP, port: 7880}
