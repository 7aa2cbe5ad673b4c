{{- if include "pgraft.repository" (list . "backup") | fromJson }}
{{- include "pgraft.account" (dict "root" . "account" "-backup" "podVerbs" (list "get")) }}
{{- range $type, $schedule := dict "full" (.Values.backup.schedule | default "0 4 * * *") "incr" .Values.backup.incrementalSchedule }}
{{- if $schedule }}
---
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ include "pgraft.cronJobName" (list $ $type) | quote }}
  labels: {{- include "pgraft.labels" $ | nindent 4 }}
spec:
  schedule: {{ quote $schedule }}
  {{- with $.Values.backup.timeZone }}
  timeZone: {{ quote . }}
  {{- end }}
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      # a Job that hangs would keep all later ones from starting
      activeDeadlineSeconds: {{ $.Values.backup.maxAgeHours | default 26 | mul 3600 }}
      {{- include "pgraft.job" (dict "root" $ "arguments" (list "backup" $type ($.Values.backup.maxAgeHours | default 26 | int | toString)) "account" "-backup") | nindent 6 }}
{{- end }}
{{- end }}

{{- /* Argo CD cannot look up the cluster's origin.  Its Job then finds that the setup has not turned the tests on. */}}
{{- $state := lookup "v1" "ConfigMap" .Release.Namespace (print (include "pgraft.name" .) "-state") }}
{{- $isNew := or (not $state) (hasKey ($state.data | default dict) "default-restore-test") }}
{{- $testSchedule := .Values.backup.restoreTestSchedule | default (ternary "0 6 * * 0" "none" (and $isNew (gt (int .Values.members.count) 1))) }}
{{- if ne $testSchedule "none" }}
---
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ include "pgraft.cronJobName" (list . "test") | quote }}
  labels: {{- include "pgraft.labels" . | nindent 4 }}
spec:
  schedule: {{ quote $testSchedule }}
  {{- with .Values.backup.timeZone }}
  timeZone: {{ quote . }}
  {{- end }}
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      activeDeadlineSeconds: {{ mul 6 24 3600 }}
      {{- include "pgraft.job" (dict "root" . "arguments" (list "restore-test" (.Values.backup.restoreTestDirectory | default "" | replace "$" "$$") | compact) "account" "-backup") | nindent 6 }}
{{- end }}
{{- end }}
