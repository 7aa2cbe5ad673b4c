{{- $monitoring := .Values.monitoring | default dict }}
{{- if $monitoring.enabled }}
{{- $name := include "pgraft.name" . }}
{{- $scope := printf "%s/%s" .Release.Namespace $name }}
{{- $labels := merge (include "pgraft.labels" . | fromYaml) ($monitoring.labels | default dict) }}
{{- $endpoints := dict $name .Values.members.probeScheme }}
{{- if and .Values.proxy.enabled .Values.proxy.httpPort }}{{ $_ := set $endpoints (print $name "-proxy") "HTTP" }}{{ end -}}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ quote $name }}
  labels: {{ toJson $labels }}
spec:
  selector:
    matchExpressions:
      - {key: app, operator: In, values: {{ keys $endpoints | sortAlpha | toJson }}}
  podMetricsEndpoints:
    {{- range $app, $scheme := $endpoints }}
    - port: http
      scheme: {{ lower $scheme }}
      interval: {{ $monitoring.interval | default "15s" }}
      {{- if eq $scheme "HTTPS" }}
      tlsConfig:
        # as for a probe, because no certificate has the address of its pod
        insecureSkipVerify: true
      {{- end }}
      relabelings:
        - {action: keep, sourceLabels: [__meta_kubernetes_pod_label_app], regex: {{ quote $app }}}
      # the alerts group by "scope", and the clusters of all releases have the same name
      metricRelabelings:
        - {action: replace, targetLabel: scope, replacement: {{ quote $scope }}}
    {{- end }}
{{- if include "pgraft.repository" (list . "backup") | fromJson }}
{{- $hours := .Values.backup.maxAgeHours | default 26 | int }}
{{- $full := include "pgraft.cronJobName" (list . "full") }}
{{- $any := printf "{namespace=%q, cronjob=~\"%s|%s\"}" .Release.Namespace $full (include "pgraft.cronJobName" (list . "incr")) }}
{{- $created := printf "kube_cronjob_created{namespace=%q, cronjob=%q}" .Release.Namespace $full }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ quote $name }}
  labels: {{ toJson $labels }}
spec:
  groups:
    - name: pgraft-backups
      rules:
        - alert: PgraftBackupOverdue
          expr: time() - (max(kube_cronjob_status_last_successful_time{{ $any }}) or max({{ $created }})) > {{ $hours }} * 3600
          labels: {severity: warning, namespace: {{ quote .Release.Namespace }}, scope: {{ quote $scope }}}
          annotations:
            summary: Cluster {{ $scope }} has had no backup for {{ $hours }} hours
            action: Read the log with "kubectl logs -n {{ .Release.Namespace }} -l app={{ $name }}-jobs --tail 20".
            runbook_url: file:///usr/share/doc/pgraft-common/manual/operate/troubleshooting.md#a-backup-has-failed-or-is-overdue
        - alert: PgraftBackupAgeUnknown
          expr: absent({{ $created }})
          for: 15m
          labels: {severity: warning, scope: {{ quote $scope }}}
          annotations:
            summary: The age of the newest backup of cluster {{ $scope }} is unknown
            action: Check that the CronJob {{ $full }} exists, and that Prometheus scrapes kube-state-metrics.
            runbook_url: file:///usr/share/doc/pgraft-common/manual/operate/troubleshooting.md#a-backup-has-failed-or-is-overdue
{{- end }}
{{- end }}
