{{/*
The name of the StatefulSet, and the prefix of all other names. A release's name may have dots, begin with a digit, or
be too long for a StatefulSet. A hash replaces such a name.
*/}}
{{- define "ringfleet.name" -}}
  {{- $name := contains "ringfleet" .Release.Name | ternary .Release.Name (print .Release.Name "-ringfleet") -}}
  {{- if not (regexMatch "^[a-z][a-z0-9-]{0,51}$" $name) -}}
    {{- $name = print "ringfleet-" (sha256sum .Release.Name | trunc 8) -}}
  {{- end -}}
  {{- .Values.fullnameOverride | default $name -}}
{{- end -}}

{{/* The metadata of an object, from (list $ SUFFIX). The labels come last, so that the caller can add labels. */}}
{{- define "ringfleet.metadata" -}}
{{- $root := first . -}}
metadata:
  name: {{ print (include "ringfleet.name" $root) (last .) | quote }}
  namespace: {{ quote $root.Release.Namespace }}
  labels:
    app.kubernetes.io/part-of: ringfleet
    app.kubernetes.io/instance: {{ quote $root.Release.Name }}
{{- end -}}

{{/* The labels of the release's pods, on one line. */}}
{{- define "ringfleet.podLabels" -}}
  {{- dict "app.kubernetes.io/name" "ringfleet" "app.kubernetes.io/component" "node"
    "app.kubernetes.io/instance" .Release.Name | toJson -}}
{{- end -}}
