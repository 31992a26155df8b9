{{/* The memory of 60 % of settings.max-connections, in MiB. 30,000 connections need 300 MiB, or 640 MiB with TLS. */}}
{{- define "ringfleet.usualMemory" -}}
  {{- $limit := get .Values.settings "max-connections" | int | default 50000 -}}
  {{- div (mul (ternary 640 300 .Values.components.tls.enabled) $limit) 50000 | max 100 -}}
{{- end -}}

{{/* The quantity of memory that the autoscaler aims for. */}}
{{- define "ringfleet.memoryTarget" -}}
  {{- .Values.components.hpa.averageMemory | default (print (include "ringfleet.usualMemory" .) "Mi") -}}
{{- end -}}

{{/* A quantity of memory in whole MiB. */}}
{{- define "ringfleet.mebibytes" -}}
  {{- $units := dict "k" 1e3 "M" 1e6 "G" 1e9 "T" 1e12 "Ki" 1024 "Mi" 1048576 "Gi" 1073741824 "Ti" 1099511627776 -}}
  {{- $unit := toString . | regexFind "[A-Za-z]+$" -}}
  {{- divf (mulf (toString . | trimSuffix $unit | float64) (get $units $unit | default 1)) 1048576 | int -}}
{{- end -}}
