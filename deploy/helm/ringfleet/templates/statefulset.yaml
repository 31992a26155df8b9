{{- $name := include "ringfleet.name" . -}}
{{- $pods := include "ringfleet.podLabels" . -}}
{{- $ports := include "ringfleet.ports" . | fromJson -}}
{{- $secrets := include "ringfleet.secrets" . | fromJson -}}
{{- $spool := .Values.components.spool | default dict -}}
{{- $labels := fromJson $pods -}}
{{- range $label, $value := .Values.podLabels -}}
  {{- if hasKey $labels $label -}}
    {{- fail (printf "podLabels cannot change %s, because the chart selects its pods by that label" $label) -}}
  {{- end -}}
  {{- $_ := set $labels $label $value -}}
{{- end -}}
{{- /* The names of the variables in extraEnv, which replace the chart's own. Kubernetes rejects a duplicate. */ -}}
{{- $replaced := list -}}
{{- range .Values.extraEnv -}}
  {{- $replaced = append $replaced .name -}}
{{- end -}}
{{- $spread := .Values.topologySpreadConstraints -}}
{{- if not (kindIs "slice" $spread) -}}
  {{- $spread = list -}}
  {{- range list "kubernetes.io/hostname" "topology.kubernetes.io/zone" -}}
    {{- $spread = dict "maxSkew" 1 "topologyKey" . "whenUnsatisfiable" "ScheduleAnyway" | append $spread -}}
  {{- end -}}
{{- end -}}
apiVersion: apps/v1
kind: StatefulSet
{{ include "ringfleet.metadata" (list . "") }}
    app.kubernetes.io/name: ringfleet
    app.kubernetes.io/component: node
spec:
  serviceName: {{ $name }}-nodes
  {{- if .Values.components.hpa.enabled }}
  {{- /* An upgrade keeps the current number, because Kubernetes would scale to one pod if the field were removed. */}}
  {{- with lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
  replicas: {{ .spec.replicas }}
  {{- end }}
  {{- else }}
  replicas: {{ .Values.replicas }}
  {{- end }}
  podManagementPolicy: Parallel
  {{- /*
  Kubernetes adds defaults to rollingUpdate, and rejects them with OnDelete. Helm removes only a field that the chart
  has written before, so the chart writes rollingUpdate even if it is empty.
  */}}
  {{- $strategy := .Values.updateStrategy | default dict }}
  {{- if eq (toString $strategy.type) "OnDelete" }}
  updateStrategy: {type: OnDelete}
  {{- else }}
  updateStrategy: {{- merge (deepCopy $strategy) (dict "rollingUpdate" dict) | toYaml | nindent 4 }}
  {{- end }}
  {{- /* The value is missing after "helm upgrade --reuse-values" from a chart that lacked it. */}}
  minReadySeconds: {{ hasKey .Values "minReadySeconds" | ternary .Values.minReadySeconds 10 }}
  revisionHistoryLimit: 5
  selector:
    matchLabels: {{ $pods }}
  template:
    metadata:
      labels: {{ toJson $labels }}
      annotations:
        checksum/settings: {{ include "ringfleet.settings" . | sha256sum | quote }}
        {{- $annotations := dict "kubectl.kubernetes.io/default-container" "node" }}
        {{- .Values.podAnnotations | default dict | mergeOverwrite $annotations | toYaml | nindent 8 }}
    spec:
      serviceAccountName: {{ quote $name }}
      automountServiceAccountToken: false
      enableServiceLinks: false
      {{- /* The sum of the wait in preStop, the shutdown, and a margin. */}}
      terminationGracePeriodSeconds: {{ add 5 (include "ringfleet.shutdownSeconds" .) 10 }}
      {{- range $field, $value := pick .Values "imagePullSecrets" "nodeSelector" "tolerations" "affinity"
        "priorityClassName" }}
      {{- if $value }}
      {{ $field }}: {{- toYaml $value | nindent 8 }}
      {{- end }}
      {{- end }}
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        seccompProfile:
          type: RuntimeDefault
      topologySpreadConstraints:
        {{- range $spread }}
        {{- $selector := .labelSelector | default (dict "matchLabels" (fromJson $pods)) }}
        - {{ set (deepCopy .) "labelSelector" $selector | toJson }}
        {{- end }}
      containers:
        - name: node
          image: {{ print .Values.image.repository ":" .Values.image.tag | quote }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          ports:
            - {name: clients, containerPort: {{ $ports.client }}, protocol: TCP}
            - {name: admin, containerPort: {{ $ports.admin }}, protocol: TCP}
            - {name: gossip, containerPort: {{ $ports.gossip }}, protocol: TCP}
            - {name: gossip-udp, containerPort: {{ $ports.gossip }}, protocol: UDP}
            - {name: peers, containerPort: {{ $ports.peer }}, protocol: TCP}
            {{- with $ports.api }}
            - {name: api, containerPort: {{ . }}, protocol: TCP}
            {{- end }}
          envFrom:
            - configMapRef:
                name: {{ $name }}-settings
          env:
            {{- if not (has "POD_IP" $replaced) }}
            - name: POD_IP
              valueFrom:
                fieldRef:
                  fieldPath: status.podIP
            {{- end }}
            {{- if not (has "GOMEMLIMIT" $replaced) }}
            - name: GOMEMLIMIT
              valueFrom:
                resourceFieldRef:
                  resource: requests.memory
            {{- end }}
            {{- $zoneLabel := "metadata.labels['topology.kubernetes.io/zone']" }}
            {{- $zoneField := hasKey .Values "zoneFieldPath" | ternary .Values.zoneFieldPath $zoneLabel }}
            {{- if and $zoneField (not (has "POD_ZONE" $replaced)) }}
            - name: POD_ZONE
              valueFrom:
                fieldRef:
                  fieldPath: {{ quote $zoneField }}
            {{- end }}
            {{- with .Values.extraEnv }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
            {{- range $setting, $source := include "ringfleet.podSettings" . | fromJson }}
            {{- $variable := include "ringfleet.variable" $setting }}
            {{- if not (has $variable $replaced) }}
            - name: {{ $variable }}
              {{- toYaml $source | nindent 14 }}
            {{- end }}
            {{- end }}
          resources: {{- toYaml .Values.resources | nindent 12 }}
          startupProbe:
            httpGet: {path: /healthz, port: admin}
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 60
          readinessProbe:
            httpGet: {path: /readyz, port: admin}
            periodSeconds: 5
            timeoutSeconds: 3
            failureThreshold: 3
          livenessProbe:
            httpGet: {path: /healthz, port: admin}
            periodSeconds: 10
            timeoutSeconds: 10
            failureThreshold: 6
          lifecycle:
            preStop:
              sleep:
                seconds: 5
          terminationMessagePolicy: FallbackToLogsOnError
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            {{- range $folder, $_ := $secrets }}
            - {name: {{ quote $folder }}, mountPath: /etc/ringfleet/{{ $folder }}, readOnly: true}
            {{- end }}
            {{- if $spool.enabled }}
            - {name: spool, mountPath: /var/lib/ringfleet}
            {{- end }}
      volumes:
        {{- range $folder, $source := $secrets }}
        - name: {{ quote $folder }}
          secret: {{ set $source "defaultMode" 0440 | toJson }}
        {{- end }}
  {{- if $spool.enabled }}
  volumeClaimTemplates:
    - metadata: {name: spool}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with $spool.storageClassName }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: {storage: {{ $spool.size | default "10Gi" | quote }}}
  {{- end }}
