{{/*
The name of the setup Job and of its ConfigMap.  A Job cannot be changed or repeated, so other values and
each "helm upgrade" give another name.
*/}}
{{- define "pgraft.setupName" -}}
{{ include "pgraft.name" . | trunc 47 }}-setup-{{ list (include "pgraft.name" .) .Values .Chart.Version .Release.Revision | toJson | sha256sum | trunc 8 }}
{{- end }}

{{/*
The spec of a Job.  Takes a dict with "root", "arguments" (of pgraft-job) and "account" (the ending of the
ServiceAccount's name), and for the setup "values" (its ConfigMap) and "repository" (for its environment).
*/}}
{{- define "pgraft.job" -}}
{{- $name := include "pgraft.name" .root }}
{{- $values := deepCopy (.root.Values.jobs | default dict) }}
{{- range list "nodeSelector" "tolerations" }}{{ $_ := set $values . (get $values . | default (get $.root.Values.members .)) }}{{ end }}
{{- $repository := .repository | default dict }}
{{- $pods := dict "root" .root "app" (print $name "-jobs") "values" $values "usesApi" true -}}
backoffLimit: 4
# another attempt cannot mend wrong values
podFailurePolicy:
  rules:
    - {action: FailJob, onExitCodes: {operator: In, values: [78]}}
template:
  metadata:
    labels: {{- include "pgraft.podLabels" $pods | nindent 6 }}
    {{- with $values.podAnnotations }}
    annotations: {{- toYaml . | nindent 6 }}
    {{- end }}
  spec:
    {{- include "pgraft.pod" $pods | nindent 4 }}
    serviceAccountName: {{ print $name .account | quote }}
    restartPolicy: Never
    # as the first process of its container, a shell ignores SIGTERM
    terminationGracePeriodSeconds: 1
    containers:
      - name: job
        {{- include "pgraft.container" $pods | nindent 8 }}
        command: {{ prepend .arguments "pgraft-job" | toJson }}
        env:
          - {name: HOME, value: /tmp}
          - {name: PGRAFT_NAME, value: {{ quote $name }}}
          - {name: PGRAFT_COUNT, value: {{ int .root.Values.members.count | quote }}}
          {{- range $repository.env }}
          - {{ toJson . }}
          {{- end }}
        {{- with $repository.secret }}
        envFrom:
          - secretRef: {name: {{ quote . }}}
        {{- end }}
        volumeMounts:
          {{- if .values }}
          - {name: values, mountPath: /etc/pgraft, readOnly: true}
          {{- end }}
          - {name: tmp, mountPath: /tmp}
    volumes:
      {{- with .values }}
      - name: values
        configMap: {name: {{ quote . }}}
      {{- end }}
      # in memory, because new keys are written there
      - name: tmp
        emptyDir: {medium: Memory}
{{- end }}

{{/*
A ServiceAccount that may execute commands in the members.  Takes a dict with "root", "account" (the ending of
its name) and "podVerbs".  It ends with the rules of the Role, so that the caller can add more.
*/}}
{{- define "pgraft.account" -}}
{{- $name := include "pgraft.name" .root }}
{{- $metadata := include "pgraft.metadata" (list .root .account) }}
{{- $pods := list }}
{{- range $i := until (int .root.Values.members.count) }}{{ $pods = append $pods (printf "%s-%d" $name $i) }}{{ end -}}
apiVersion: v1
kind: ServiceAccount
metadata: {{- $metadata | nindent 2 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {{- $metadata | nindent 2 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ print $name .account | quote }}}
subjects:
  - {kind: ServiceAccount, name: {{ print $name .account | quote }}}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {{- $metadata | nindent 2 }}
rules:
  - {apiGroups: [""], resources: [pods], verbs: {{ toJson .podVerbs }}, resourceNames: {{ toJson $pods }}}
  - {apiGroups: [""], resources: [pods/exec], verbs: [get, create], resourceNames: {{ toJson $pods }}}
{{- end }}
