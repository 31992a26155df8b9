{{- /* The start of a policy for the release's pods, from (list $ SUFFIX). */ -}}
{{- define "ringfleet.policy" -}}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
{{ include "ringfleet.metadata" . }}
spec:
  podSelector:
    matchLabels: {{ include "ringfleet.podLabels" (first .) }}
{{- end -}}

{{- $ports := include "ringfleet.ports" . | fromJson -}}
{{- /* helm template, and a parent chart, do not show NOTES.txt. */ -}}
{{- range include "ringfleet.warnings" . | fromJsonArray -}}
# WARNING: {{ . }}
{{ end -}}
{{ include "ringfleet.policy" (list . "-nodes") }}
  policyTypes: [Ingress, Egress]
  ingress:
    - from: &peers
        - podSelector:
            matchLabels: {{ include "ringfleet.podLabels" . }}
      ports: &between
        - {protocol: TCP, port: {{ $ports.gossip }}}
        - {protocol: UDP, port: {{ $ports.gossip }}}
        - {protocol: TCP, port: {{ $ports.peer }}}
  egress:
    - to: *peers
      ports: *between
    - ports:
        - {protocol: UDP, port: 53}
        - {protocol: TCP, port: 53}

{{- range $name, $port := dict "clients" $ports.client "admin" $ports.admin "api" $ports.api }}
{{- if $port }}
---
{{ include "ringfleet.policy" (list $ (eq $name "admin" | ternary "scrape" $name | print "-")) }}
  policyTypes: [Ingress]
  ingress:
    - ports:
        - {protocol: TCP, port: {{ $port }}}
      {{- with get $.Values.allowFrom $name }}
      from: {{- toYaml . | nindent 8 }}
      {{- end }}
{{- end }}
{{- end }}

{{- range $name, $component := .Values.components }}
{{- if and $component.enabled $component.egress }}
---
{{ include "ringfleet.policy" (list $ (eq $name "jwks" | ternary "issuer" $name | print "-")) }}
  policyTypes: [Egress]
  egress: {{- toYaml $component.egress | nindent 4 }}
{{- end }}
{{- end }}
