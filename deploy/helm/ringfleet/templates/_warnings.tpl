{{/*
The settings that lack a component or memory, as a JSON list of sentences. They are no errors, because a volume or a
network policy from outside this chart may do the component's job, and because the memory is an estimate.
*/}}
{{- define "ringfleet.warnings" -}}
  {{- $given := include "ringfleet.settings" . | fromJson -}}
  {{- range .Values.extraEnv -}}
    {{- $_ := set $given (trimPrefix "RINGFLEET_" .name | lower | replace "_" "-") "set" -}}
  {{- end -}}
  {{- $warnings := list -}}

  {{- $needsEgress := dict "webhook-url" "events" "webhooks-file" "events" "nats-url" "events" "token-jwks-url" "jwks"
    "livekit-url" "livekit" "may-invite-url" "may-invite" "turn-hook-url" "may-invite" "push-apps-file" "push"
    "trace-endpoint" "traces" -}}
  {{- if get $given "store" | regexMatch "^(postgres|set$)" -}}
    {{- $_ := set $needsEgress "store" "store" -}}
  {{- end -}}
  {{- range $setting, $component := $needsEgress -}}
    {{- if and (get $given $setting) (not (get $.Values.components $component).enabled) -}}
      {{- $warnings = printf "%s needs an egress rule: enable components.%s" $setting $component | append $warnings -}}
    {{- end -}}
  {{- end -}}

  {{- if eq (get $given "store") "off" -}}
    {{- range list "history-retention" "push-apps-file" "spool-dir" -}}
      {{- if not (has (get $given .) (list "" "0" "0s")) -}}
        {{- $warnings = printf "%s needs a database that all pods share: enable components.store" . | append $warnings -}}
      {{- end -}}
    {{- end -}}
  {{- end -}}

  {{- $request := include "ringfleet.mebibytes" .Values.resources.requests.memory | int -}}
  {{- $full := div (mul (include "ringfleet.usualMemory" .) 100) 60 -}}
  {{- if gt $full $request -}}
    {{- $text := "max-connections needs %dMi, but a pod requests %dMi: raise resources, or lower the setting" -}}
    {{- $warnings = printf $text $full $request | append $warnings -}}
  {{- end -}}
  {{- $hpa := .Values.components.hpa -}}
  {{- $target := include "ringfleet.memoryTarget" . -}}
  {{- if and $hpa.enabled (not $hpa.averageConnections) (ge (include "ringfleet.mebibytes" $target | int) $request) -}}
    {{- $text := "the autoscaler's target of %s is not below a pod's memory request, so it adds pods too late" -}}
    {{- $warnings = printf $text $target | append $warnings -}}
  {{- end -}}
  {{- toJson $warnings -}}
{{- end -}}
