# Allows pods of all namespaces, and nothing else. If you can, restrict it to the namespaces of your back ends.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: ringfleet-api
  namespace: ringfleet # an overlay's own namespace replaces it
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: ringfleet
      app.kubernetes.io/component: node
  policyTypes: [Ingress]
  ingress:
    - from:
        - namespaceSelector: {}
      ports:
        - {protocol: TCP, port: 9190}
