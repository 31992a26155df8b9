{{- $podSettings := include "ringfleet.podSettings" . | fromJson -}}
apiVersion: v1
kind: ConfigMap
{{ include "ringfleet.metadata" (list . "-settings") }}
data:
  {{- range $name, $value := include "ringfleet.settings" . | fromJson }}
  {{- if not (hasKey $podSettings $name) }}
  {{ include "ringfleet.variable" $name }}: {{ quote $value }}
  {{- end }}
  {{- end }}
