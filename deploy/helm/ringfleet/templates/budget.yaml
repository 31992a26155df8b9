apiVersion: policy/v1
kind: PodDisruptionBudget
{{ include "ringfleet.metadata" (list . "") }}
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels: {{ include "ringfleet.podLabels" . }}
