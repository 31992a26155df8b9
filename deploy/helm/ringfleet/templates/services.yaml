{{- $pods := include "ringfleet.podLabels" . -}}
{{- $ports := include "ringfleet.ports" . | fromJson -}}
apiVersion: v1
kind: Service
{{ include "ringfleet.metadata" (list . "-nodes") }}
    app.kubernetes.io/name: ringfleet
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{ $pods }}
  ports:
    - {name: gossip, port: {{ $ports.gossip }}, targetPort: gossip, protocol: TCP}
    - {name: gossip-udp, port: {{ $ports.gossip }}, targetPort: gossip-udp, protocol: UDP}
    - {name: peers, port: {{ $ports.peer }}, targetPort: peers, protocol: TCP}
---
apiVersion: v1
kind: Service
{{ include "ringfleet.metadata" (list . "") }}
    app.kubernetes.io/name: ringfleet
  {{- with .Values.service.annotations }}
  annotations: {{ toJson . }}
  {{- end }}
spec:
  {{- if ne .Values.service.type "ClusterIP" }}
  type: {{ .Values.service.type }}
  {{- end }}
  selector: {{ $pods }}
  ports:
    - name: clients
      port: 8080
      targetPort: clients
      protocol: TCP
      appProtocol: kubernetes.io/{{ ternary "wss" "ws" .Values.components.tls.enabled }}
---
apiVersion: v1
kind: Service
{{ include "ringfleet.metadata" (list . "-admin") }}
    app.kubernetes.io/name: ringfleet
    app.kubernetes.io/component: admin
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{ $pods }}
  ports:
    - {name: admin, port: {{ $ports.admin }}, targetPort: admin, protocol: TCP}
{{- if .Values.components.api.enabled }}
---
apiVersion: v1
kind: Service
{{ include "ringfleet.metadata" (list . "-api") }}
    app.kubernetes.io/name: ringfleet
spec:
  selector: {{ $pods }}
  ports:
    - {name: api, port: 9190, targetPort: api, protocol: TCP}
{{- end }}
