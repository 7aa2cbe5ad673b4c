{{/* The name of the StatefulSet and of its Service.  All other names begin with it. */}}
{{- define "pgraft.name" -}}
{{- $name := .Values.fullnameOverride | default .Release.Name -}}
{{- if not (regexMatch "^[a-z][-a-z0-9]{0,51}$" $name) -}}
{{- fail (printf "the name %q must begin with a letter, and have at most 52 lower-case letters, digits and hyphens" $name) -}}
{{- end -}}
{{- $name -}}
{{- end }}

{{/* The host names of the members, with commas. */}}
{{- define "pgraft.members" -}}
{{- $name := include "pgraft.name" . -}}
{{- range $i := until (int .Values.members.count) }}{{ if $i }},{{ end }}{{ $name }}-{{ $i }}.{{ $name }}{{ end -}}
{{- end }}

{{- define "pgraft.membersSecret" -}}
{{- .Values.members.existingSecret | default (include "pgraft.name" .) -}}
{{- end }}

{{- define "pgraft.proxySecret" -}}
{{- .Values.proxy.existingSecret | default (printf "%s-proxy" (include "pgraft.name" .)) -}}
{{- end }}

{{/*
The name of the proxies' certificate.  Other host names give another one, so that Kubernetes replaces the
proxies, and the new pods wait until the setup Job has issued it.
*/}}
{{- define "pgraft.proxyCertificate" -}}
front{{ if not .Values.proxy.existingSecret }}{{ with .Values.proxy.hostNames }}-{{ join "," . | sha256sum | trunc 8 }}{{ end }}{{ end }}
{{- end }}

{{/*
The variable with the list of members.  The list is not in the pod template, so that scaling replaces no pod.
The empty value overwrites that of an older manifest which Helm takes over.
*/}}
{{- define "pgraft.membersVariable" -}}
name: PGRAFT_MEMBERS
value: ""
valueFrom:
  configMapKeyRef: {name: {{ print (include "pgraft.name" .) "-members" | quote }}, key: hosts}
{{- end }}

{{/* The labels of all objects.  Selectors use the label "app", because they can never change. */}}
{{- define "pgraft.labels" -}}
app.kubernetes.io/name: pgraft
app.kubernetes.io/instance: {{ include "pgraft.name" . | quote }}
{{- end }}

{{/* The name and the labels of an object.  Takes a list of the root and the ending of the name. */}}
{{- define "pgraft.metadata" -}}
{{- $root := first . -}}
name: {{ print (include "pgraft.name" $root) (last .) | quote }}
labels:
  {{- include "pgraft.labels" $root | nindent 2 }}
  app.kubernetes.io/version: {{ $root.Chart.AppVersion | quote }}
{{- end }}

{{/* All forms of a host name in this namespace, with commas.  Takes a list of the root and the name. */}}
{{- define "pgraft.hostNames" -}}
{{- $short := printf "%s.%s" (last .) (first .).Release.Namespace -}}
{{ last . }},{{ $short }},{{ $short }}.svc,{{ $short }}.svc.{{ (first .).Values.clusterDomain }}
{{- end }}

{{/* The name of the CronJob for a type of backup, which may have 52 characters.  Takes a list of the root and the type. */}}
{{- define "pgraft.cronJobName" -}}
{{- $name := include "pgraft.name" (first .) -}}
{{- if gt (len $name) 40 }}{{ $name = printf "%s-%s" (trunc 34 $name) (sha256sum $name | trunc 5) }}{{ end -}}
{{ $name }}-backup-{{ last . }}
{{- end }}

{{/* A value as text.  toJson keeps a large number from getting an exponent. */}}
{{- define "pgraft.text" -}}
{{- kindIs "string" . | ternary . (toJson .) -}}
{{- end }}
