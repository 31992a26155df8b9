# Only one node may be evicted at a time, so that the other nodes can take over its work. A pod that is not ready does
# not block the drain of its machine.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: ringfleet
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels:
      app.kubernetes.io/name: ringfleet
      app.kubernetes.io/component: node
