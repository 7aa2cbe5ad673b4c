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
{{- end }}
