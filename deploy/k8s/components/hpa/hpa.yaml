apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata:
  name: ringfleet
  namespace: ringfleet # an overlay's own namespace replaces it
spec:
  scaleTargetRef:
    apiVersion: apps/v1
    kind: StatefulSet
    name: ringfleet
  minReplicas: 3
  maxReplicas: 9
  metrics:
    - type: Resource
      resource:
        name: cpu
        target:
          type: AverageValue
          averageValue: 600m # of the two processors that a pod may use
    - type: Resource
      resource:
        name: memory
        target:
          type: AverageValue
          averageValue: 300Mi # about 30,000 connections; write 640Mi if the nodes terminate TLS
  behavior:
    scaleUp:
      stabilizationWindowSeconds: 60
      policies:
        - {type: Pods, value: 2, periodSeconds: 60}
        - {type: Percent, value: 10, periodSeconds: 60}
    scaleDown:
      # Neither CPU nor memory shows whether a pod's connections fit on the other pods. overlays/large counts the
      # connections, and enables these rules.
      selectPolicy: Disabled
      stabilizationWindowSeconds: 1800
      policies:
        - {type: Pods, value: 1, periodSeconds: 600}
