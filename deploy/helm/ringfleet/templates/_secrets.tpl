{{/* The secrets to mount, as a JSON object of volume sources by their folder in /etc/ringfleet. */}}
{{- define "ringfleet.secrets" -}}
  {{- $missing := list -}}
  {{- $all := dict -}}
  {{- $hasOtherKeys := or (get .Values.settings "token-jwks-url") (get .Values.settings "token-secret-file") -}}
  {{- $isOptional := dict "tokens" $hasOtherKeys "deployment" (include "ringfleet.hasOwnID" .) -}}
  {{- range $folder := list "gossip" "peers" "admin" "tokens" "deployment" -}}
    {{- if get $.Values.secrets $folder -}}
      {{- $_ := set $all $folder (dict "secretName" (get $.Values.secrets $folder)) -}}
    {{- else if not (get $isOptional $folder) -}}
      {{- $missing = append $missing (print "secrets." $folder) -}}
    {{- end -}}
  {{- end -}}

  {{- range $name, $component := .Values.components -}}
    {{- $isRequired := has $name (list "api" "push" "store" "tls") -}}
    {{- if and $component.enabled $component.secret -}}
      {{- $source := dict "secretName" $component.secret -}}
      {{- if not $isRequired -}}
        {{- $_ := set $source "optional" true -}}
      {{- end -}}
      {{- $_ := set $all (eq $name "tls" | ternary "clients" $name) $source -}}
    {{- else if and $component.enabled $isRequired -}}
      {{- $missing = append $missing (printf "components.%s.secret" $name) -}}
    {{- end -}}
  {{- end -}}
  {{- if $missing -}}
    {{- fail (printf "name an existing secret in %s: see \"With Helm\" in docs/operators/deployment.md" (join ", " $missing)) -}}
  {{- end -}}

  {{- range $folder, $secret := .Values.extraSecrets -}}
    {{- if hasKey $all $folder -}}
      {{- fail (printf "extraSecrets.%s: another secret is mounted in that folder: choose another name" $folder) -}}
    {{- end -}}
    {{- $_ := set $all $folder (dict "secretName" $secret) -}}
  {{- end -}}
  {{- toJson $all -}}
{{- end -}}
