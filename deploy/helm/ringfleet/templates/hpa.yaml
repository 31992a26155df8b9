{{- define "ringfleet.scalingBehavior" -}}
scaleUp:
  stabilizationWindowSeconds: 60
  policies:
    - {type: Pods, value: 2, periodSeconds: 60}
    - {type: Percent, value: 10, periodSeconds: 60}
scaleDown:
  selectPolicy: {{ if .averageConnections }}Max{{ else }}Disabled{{ end }}
  stabilizationWindowSeconds: 1800
  policies:
    - {type: Pods, value: 1, periodSeconds: 600}
{{- end -}}

{{- $hpa := .Values.components.hpa -}}
{{- if $hpa.enabled -}}
{{- /* Three replicas are the default, so that number says nothing about a running cluster. */ -}}
{{- if gt (int .Values.replicas) (max 3 $hpa.maxReplicas) -}}
  {{- fail "replicas is above components.hpa.maxReplicas, so pods would stop at once: raise maxReplicas" -}}
{{- end -}}
{{- $limit := get .Values.settings "max-connections" | int -}}
{{- if and (gt $limit 0) (ge (int $hpa.averageConnections) $limit) -}}
  {{- fail "components.hpa.averageConnections must be below settings.max-connections: write 60 % of that limit" -}}
{{- end -}}
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
{{ include "ringfleet.metadata" (list . "") }}
spec:
  scaleTargetRef:
    apiVersion: apps/v1
    kind: StatefulSet
    name: {{ include "ringfleet.name" . | quote }}
  minReplicas: {{ $hpa.minReplicas }}
  maxReplicas: {{ $hpa.maxReplicas }}
  metrics:
    - type: Resource
      resource:
        name: cpu
        target:
          type: AverageValue
          averageValue: {{ quote $hpa.averageCPU }}
    {{- if $hpa.averageConnections }}
    - type: Pods
      pods:
        metric:
          name: ringfleet_gateway_connections
        target:
          type: AverageValue
          averageValue: {{ int $hpa.averageConnections | quote }}
    {{- else }}
    - type: Resource
      resource:
        name: memory
        target:
          type: AverageValue
          averageValue: {{ include "ringfleet.memoryTarget" . | quote }}
    {{- end }}
    {{- with $hpa.extraMetrics }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
  {{- $behavior := include "ringfleet.scalingBehavior" $hpa | fromYaml }}
  behavior: {{- $hpa.behavior | default dict | mergeOverwrite $behavior | toYaml | nindent 4 }}
{{- end }}
