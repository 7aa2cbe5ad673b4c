{{/*
What the pods of members, proxies and Jobs have in common.  Each template takes a dict with "root", "app"
(the label of the pods) and "values" (.Values.members, .Values.proxy or .Values.jobs).
*/}}

{{- define "pgraft.podLabels" -}}
app: {{ .app | quote }}
{{ include "pgraft.labels" .root }}
{{- end }}

{{- define "pgraft.pod" -}}
automountServiceAccountToken: {{ .usesApi | default false }}
enableServiceLinks: false
securityContext:
  runAsNonRoot: true
  runAsUser: 999
  runAsGroup: 999
  fsGroup: 999
  # with "Always", the kubelet would visit each file at each start
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
affinity:
  podAntiAffinity:
    {{- if eq .values.antiAffinity "required" }}
    requiredDuringSchedulingIgnoredDuringExecution:
      - topologyKey: kubernetes.io/hostname
        labelSelector:
          matchLabels: {app: {{ .app | quote }}}
    {{- else }}
    preferredDuringSchedulingIgnoredDuringExecution:
      - weight: 100
        podAffinityTerm:
          topologyKey: kubernetes.io/hostname
          labelSelector:
            matchLabels: {app: {{ .app | quote }}}
    {{- end }}
topologySpreadConstraints:
  - maxSkew: 1
    topologyKey: topology.kubernetes.io/zone
    whenUnsatisfiable: ScheduleAnyway
    labelSelector:
      matchLabels: {app: {{ .app | quote }}}
{{- with .root.Values.imagePullSecrets }}
imagePullSecrets: {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .values.nodeSelector }}
nodeSelector: {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .values.tolerations }}
tolerations: {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .values.priorityClassName }}
priorityClassName: {{ quote . }}
{{- end }}
{{- end }}

{{- define "pgraft.container" -}}
image: {{ .root.Values.image | default (printf "pgraft:%s" .root.Chart.AppVersion) | toYaml }}
{{- with .root.Values.imagePullPolicy }}
imagePullPolicy: {{ . }}
{{- end }}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
{{- with .values.resources }}
resources: {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}

{{- define "pgraft.budget" -}}
maxUnavailable: 1
selector:
  matchLabels: {app: {{ .app | quote }}}
{{- end }}
