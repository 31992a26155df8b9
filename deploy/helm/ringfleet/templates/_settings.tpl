{{/* All settings as a JSON object of strings. The user's settings override the components' settings. */}}
{{- define "ringfleet.settings" -}}
  {{- $all := dict "cluster-name" (include "ringfleet.name" .) -}}
  {{- if .Values.components.api.enabled -}}
    {{- $_ := set $all "api-address" ":9190" -}}
    {{- $_ := set $all "api-tokens-file" "/etc/ringfleet/api/tokens" -}}
  {{- end -}}
  {{- if .Values.components.push.enabled -}}
    {{- $_ := set $all "push-apps-file" "/etc/ringfleet/push/apps.yaml" -}}
    {{- $_ := set $all "links-key-file" "/etc/ringfleet/push/links.key" -}}
  {{- end -}}
  {{- if .Values.components.tls.enabled -}}
    {{- $_ := set $all "client-tls-cert-file" "/etc/ringfleet/clients/tls.crt" -}}
    {{- $_ := set $all "client-tls-key-file" "/etc/ringfleet/clients/tls.key" -}}
  {{- end -}}
  {{- if dig "spool" "enabled" false .Values.components -}}
    {{- $_ := set $all "spool-dir" "/var/lib/ringfleet" -}}
  {{- end -}}
  {{- if not (or .Values.components.store.enabled (include "ringfleet.isSet" (list . "store"))) -}}
    {{- fail "a cluster must choose its store: enable components.store, or set settings.store to \"off\" if a restart of all pods may lose events and logouts" -}}
  {{- end -}}
  {{- if and .Values.components.store.enabled .Values.settings.store -}}
    {{- fail "settings.store and components.store both name the database: remove one" -}}
  {{- end -}}
  {{- if get .Values.settings "acme-domain" -}}
    {{- fail "settings.acme-domain is for a single server: terminate TLS in an Ingress, or enable components.tls" -}}
  {{- end -}}
  {{- if or (get .Values.settings "relay-address") (get .Values.settings "relay-tls-address") -}}
    {{- fail "devices cannot reach a relay in these pods: run ringfleet relay (docs/operators/relay.md), and set ice-servers" -}}
  {{- end -}}
  {{- range $name, $value := .Values.settings -}}
    {{- if kindIs "slice" $value -}}
      {{- $value = join "," $value -}}
    {{- else if not (kindIs "string" $value) -}}
      {{- /* Helm reads numbers as floats, and toString would write 1000000 as 1e+06. */ -}}
      {{- $value = toJson $value -}}
    {{- end -}}
    {{- $_ := set $all $name $value -}}
  {{- end -}}
  {{- toJson $all -}}
{{- end -}}

{{/* "true" if settings or extraEnv has a setting, and otherwise empty, from (list $ SETTING). */}}
{{- define "ringfleet.isSet" -}}
  {{- $values := (first .).Values -}}
  {{- $variable := include "ringfleet.variable" (last .) -}}
  {{- $found := get $values.settings (last .) -}}
  {{- range $values.extraEnv -}}
    {{- $found = or $found (eq .name $variable) -}}
  {{- end -}}
  {{- if $found }}true{{ end -}}
{{- end -}}

{{/* "true" if the user gives the deployment id as a setting, in place of secrets.deployment. */}}
{{- define "ringfleet.hasOwnID" -}}
  {{- or (include "ringfleet.isSet" (list . "deployment-id")) (include "ringfleet.isSet" (list . "deployment-id-file")) -}}
{{- end -}}

{{/* The environment variable of a setting. */}}
{{- define "ringfleet.variable" -}}
  RINGFLEET_{{ upper . | replace "-" "_" }}
{{- end -}}

{{/* The ports on which a pod listens, as a JSON object with the keys client, admin, gossip, peer and api. */}}
{{- define "ringfleet.ports" -}}
  {{- $settings := include "ringfleet.settings" . | fromJson -}}
  {{- $ports := dict -}}
  {{- range list "client" "admin" "gossip" "peer" (ternary "api" "" .Values.components.api.enabled) | compact -}}
    {{- $port := get $settings (print . "-address") | regexFind ":[1-9][0-9]*$" | trimPrefix ":" -}}
    {{- $_ := required (printf "settings.%s-address must end with a port, such as 0.0.0.0:7000" .) $port -}}
    {{- $_ := set $ports . $port -}}
  {{- end -}}
  {{- toJson $ports -}}
{{- end -}}

{{/*
The settings that depend on the pod or on a required secret, as a JSON object of the container's variables by setting.
They are not in the ConfigMap, because Kubernetes does not expand $(POD_IP) there.
*/}}
{{- define "ringfleet.podSettings" -}}
  {{- $ports := include "ringfleet.ports" . | fromJson -}}
  {{- $all := dict
    "name" (dict "valueFrom" (dict "fieldRef" (dict "fieldPath" "metadata.name")))
    "cluster-namespace" (dict "valueFrom" (dict "fieldRef" (dict "fieldPath" "metadata.namespace")))
    "gossip-advertise" (dict "value" (print "$(POD_IP):" $ports.gossip))
    "peer-advertise" (dict "value" (print "$(POD_IP):" $ports.peer))
    "client-advertise" (dict "value" (print "$(POD_IP):" $ports.client))
    "join" (dict "value" (print (include "ringfleet.name" .) "-nodes:" $ports.gossip))
    "gossip-keys-file" (dict "value" "/etc/ringfleet/gossip/keys")
    "peer-tls-cert-file" (dict "value" "/etc/ringfleet/peers/tls.crt")
    "peer-tls-key-file" (dict "value" "/etc/ringfleet/peers/tls.key")
    "peer-tls-ca-file" (dict "value" "/etc/ringfleet/peers/ca.crt")
    "admin-tokens-file" (dict "value" "/etc/ringfleet/admin/tokens") -}}
  {{- if .Values.secrets.tokens -}}
    {{- $_ := set $all "token-public-keys-file" (dict "value" "/etc/ringfleet/tokens/public-keys.pem") -}}
  {{- end -}}
  {{- if .Values.secrets.deployment -}}
    {{- if include "ringfleet.hasOwnID" . -}}
      {{- fail "secrets.deployment and a setting both give the deployment id: remove one" -}}
    {{- end -}}
    {{- $_ := set $all "deployment-id-file" (dict "value" "/etc/ringfleet/deployment/id") -}}
  {{- end -}}
  {{- if .Values.components.store.enabled -}}
    {{- $url := dict "name" .Values.components.store.secret "key" "url" -}}
    {{- $_ := set $all "store" (dict "valueFrom" (dict "secretKeyRef" $url)) -}}
  {{- end -}}
  {{- range $name, $value := include "ringfleet.settings" . | fromJson -}}
    {{- if hasKey $all $name -}}
      {{- $_ := set $all $name (dict "value" $value) -}}
    {{- end -}}
  {{- end -}}
  {{- toJson $all -}}
{{- end -}}

{{/* The setting shutdown-timeout in seconds. Templates can parse a duration only by adding it to a date. */}}
{{- define "ringfleet.shutdownSeconds" -}}
  {{- $timeout := get .Values.settings "shutdown-timeout" | default "10m" -}}
  {{- toDate "2006Z07" "1970Z" | mustDateModify $timeout | unixEpoch -}}
{{- end -}}
