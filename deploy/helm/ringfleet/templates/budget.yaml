{{- $budget := .Values.podDisruptionBudget | default dict -}}
{{- $limit := pick $budget "maxUnavailable" "minAvailable" | default (dict "maxUnavailable" 1) -}}
{{- if gt (len $limit) 1 -}}
  {{- fail "podDisruptionBudget has both maxUnavailable and minAvailable: remove one" -}}
{{- end -}}
{{- if dig "enabled" true $budget -}}
apiVersion: policy/v1
kind: PodDisruptionBudget
{{ include "ringfleet.metadata" (list . "") }}
spec:
  {{- toYaml $limit | nindent 2 }}
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels: {{ include "ringfleet.podLabels" . }}
{{- end }}
