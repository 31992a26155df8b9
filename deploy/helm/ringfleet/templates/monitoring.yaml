{{- if .Values.components.monitoring.enabled -}}
{{- $labels := merge (dict "app.kubernetes.io/name" "ringfleet") (.Values.components.monitoring.labels | default dict) -}}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
{{ include "ringfleet.metadata" (list . "") }}
    {{- toYaml $labels | nindent 4 }}
spec:
  jobLabel: app.kubernetes.io/name
  selector:
    matchLabels:
      app.kubernetes.io/name: ringfleet
      app.kubernetes.io/component: admin
      app.kubernetes.io/instance: {{ quote .Release.Name }}
  endpoints:
    - {port: admin, path: /metrics, interval: 15s, scrapeTimeout: 5s}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
{{ include "ringfleet.metadata" (list . "") }}
    {{- toYaml $labels | nindent 4 }}
spec: {{- .Files.Get "rules.yml" | nindent 2 }}
{{- end }}
