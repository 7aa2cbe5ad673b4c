{{- /*
The Job that creates the Secrets and the cluster, and applies the values (deploy/container/pgraft-job).
It is not a hook of Helm: the pods wait for it, and "helm install --wait" runs hooks only when they are ready.

"helm upgrade --reuse-values" lacks the defaults of values that an older chart did not have.
*/}}
{{- $name := include "pgraft.name" . }}
{{- $setup := include "pgraft.setupName" . }}
{{- $application := .Values.application | default dict }}
{{- $applicationSecret := $application.existingSecret | default (print $name "-app") }}
{{- $backup := include "pgraft.repository" (list . "backup") | fromJson }}
{{- $restore := include "pgraft.repository" (list . "restore") | fromJson }}
{{- $mode := (.Values.restore | default dict).mode | default "" }}
{{- $arguments := empty $mode | ternary (list "setup") (list "restore" (eq $mode "replace" | ternary "replacement" "copy")) }}

{{- if and $backup $restore (ne $mode "replace") (eq $backup.location $restore.location) }}
{{- fail "a restored cluster must not write to the repository that it comes from: set restore.path to that of the old release, and backup.path to another, or use restore.mode=replace" }}
{{- end }}
{{- if regexMatch "^(postgres$|pg_|pgraft_)" ($application.role | default "") }}
{{- fail (printf "application.role cannot be %q, which is reserved for PostgreSQL or pgraft" $application.role) }}
{{- else if and (not $application.role) (or $application.database $application.existingSecret) }}
{{- fail "application needs a role: set application.role" }}
{{- end }}

{{- $settings := dict }}
{{- if $backup }}
{{- $settings = dict "archive_mode" "on" "archive_timeout" "60s" "archive_command" "pgbackrest archive-push %p" "restore_command" "pgbackrest archive-get %f \"%p\"" }}
{{- end }}
{{- range $setting, $value := .Values.settings }}{{ $_ := set $settings $setting $value }}{{ end }}
{{- $lines := list }}
{{- range $setting, $value := $settings }}{{ $lines = append $lines (printf "%s=%s" $setting (include "pgraft.text" $value)) }}{{ end }}

{{- /* Members that are added later find their certificates at once. */}}
{{- $certificates := list }}
{{- range $i := until (.Values.members.existingSecret | empty | ternary 15 0) }}
{{- $certificates = append $certificates (printf "node%d=%s" (add1 $i) (include "pgraft.hostNames" (list $ (printf "%s-%d.%s" $name $i $name)))) }}
{{- end }}

{{- /* The proxies have another CA, because a certificate of the members' CA could pose as a server. */}}
{{- $front := "" }}
{{- if and .Values.proxy.enabled (not .Values.proxy.existingSecret) }}
{{- $hosts := .Values.proxy.hostNames }}
{{- range list "-primary" "-readers" }}{{ $hosts = append $hosts (include "pgraft.hostNames" (list $ (print $name .))) }}{{ end }}
{{- $front = print (include "pgraft.proxyCertificate" .) "=" (join "," $hosts) }}
{{- end -}}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $setup | quote }}
  labels: {{- include "pgraft.labels" . | nindent 4 }}
data:
  job: {{ quote $setup }}
  create-cluster: {{ ne (toJson .Values.createCluster) "false" | quote }}
  init-options: {{ join "\n" .Values.initOptions | toJson }}
  member-certificates: {{ join "\n" $certificates | toJson }}
  proxy-certificate: {{ toJson $front }}
  members-secret: {{ include "pgraft.membersSecret" . | toJson }}
  proxy-secret: {{ .Values.proxy.enabled | ternary (include "pgraft.proxySecret" .) "" | toJson }}
  settings: {{ join "\n" $lines | toJson }}
  hba: {{ join "\n" .Values.hba | toJson }}
  role: {{ $application.role | default "" | toJson }}
  database: {{ $application.database | default $application.role | default "" | toJson }}
  host: {{ .Values.proxy.enabled | ternary (print $name "-primary") (include "pgraft.members" .) | toJson }}
  application-secret: {{ toJson $applicationSecret }}
  generate-application-secret: {{ and (not (empty $application.role)) (empty $application.existingSecret) | quote }}
  restores: {{ not (empty $restore) | quote }}
  allow-data-loss: {{ eq (toJson (.Values.restore | default dict).allowDataLoss) "true" | quote }}
  old-members-gone: {{ (.Values.restore | default dict).oldMembersGoneAsOf | default "" | quote }}
  backups: {{ not (empty $backup) | quote }}
  restore-test-schedule: {{ (.Values.backup | default dict).restoreTestSchedule | default "" | quote }}
  max-age: {{ (.Values.backup | default dict).maxAgeHours | default 26 | int | quote }}
---
apiVersion: v1
kind: ConfigMap
metadata: {{- include "pgraft.metadata" (list . "-setup") | nindent 2 }}
data:
  job: {{ quote $setup }}
---
{{- $generated := list $name (print $name "-proxy") (print $name "-app") }}
{{- $passwords := list (include "pgraft.membersSecret" .) (include "pgraft.proxySecret" .)
  $applicationSecret }}
{{- $read := list (print $name "-ca") (print $name "-proxy-ca") | concat $generated $passwords | uniq }}
{{ include "pgraft.account" (dict "root" . "account" "-setup" "podVerbs" (list "get" "delete")) }}
  # Kubernetes cannot limit this verb to names
  - {apiGroups: [""], resources: [secrets, configmaps], verbs: [create]}
  - {apiGroups: [""], resources: [secrets], verbs: [get], resourceNames: {{ toJson $read }}}
  - {apiGroups: [""], resources: [secrets], verbs: [patch], resourceNames: {{ toJson $generated }}}
  - {apiGroups: [""], resources: [configmaps], verbs: [get, patch], resourceNames: [{{ print $name "-state" | quote }}]}
  - {apiGroups: [""], resources: [configmaps], verbs: [get], resourceNames: [{{ print $name "-setup" | quote }}]}
  - {apiGroups: [apps], resources: [statefulsets], verbs: [get], resourceNames: [{{ quote $name }}]}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $setup | quote }}
  labels: {{- include "pgraft.labels" . | nindent 4 }}
  # Argo CD then repeats the Job in each sync, beside the other objects
  annotations:
    argocd.argoproj.io/hook: Sync
    argocd.argoproj.io/hook-delete-policy: BeforeHookCreation,HookSucceeded
spec: {{- include "pgraft.job" (dict "root" . "arguments" $arguments "account" "-setup" "values" $setup "repository" $restore) | nindent 2 }}
