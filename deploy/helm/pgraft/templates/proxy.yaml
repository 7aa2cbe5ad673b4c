{{- if .Values.proxy.enabled }}
{{- include "pgraft.checkPoolMode" . }}
{{- $app := printf "%s-proxy" (include "pgraft.name" .) }}
{{- $pods := dict "root" . "app" $app "values" .Values.proxy }}
{{- $modePorts := include "pgraft.modePorts" . | fromJson }}
{{- range $ending, $port := dict "-primary" 6432 "-readers" 6433 }}
apiVersion: v1
kind: Service
metadata:
  {{- include "pgraft.metadata" (list $ $ending) | nindent 2 }}
  {{- with $.Values.proxy.service.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ $.Values.proxy.service.type }}
  selector: {app: {{ quote $app }}}
  ports:
    - {name: postgresql, port: 5432, targetPort: {{ $port }}}
    {{- /* they keep their numbers, because the server's hints name those */}}
    {{- range $mode, $number := eq $ending "-primary" | ternary $modePorts dict }}
    - {name: {{ $mode }}, port: {{ $number }}, targetPort: {{ $number }}}
    {{- end }}
---
{{- end }}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {{- include "pgraft.metadata" (list . "-proxy") | nindent 2 }}
spec: {{- include "pgraft.budget" $pods | nindent 2 }}
---
apiVersion: apps/v1
kind: Deployment
metadata: {{- include "pgraft.metadata" (list . "-proxy") | nindent 2 }}
spec:
  replicas: {{ .Values.proxy.count }}
  {{- if eq .Values.proxy.antiAffinity "required" }}
  # there may be no node for one more pod
  strategy:
    rollingUpdate: {maxSurge: 0, maxUnavailable: 1}
  {{- end }}
  selector:
    matchLabels: {app: {{ quote $app }}}
  template:
    metadata:
      labels: {{- include "pgraft.podLabels" $pods | nindent 8 }}
      {{- with .Values.proxy.podAnnotations }}
      annotations: {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      {{- include "pgraft.pod" $pods | nindent 6 }}
      containers:
        - name: proxy
          {{- include "pgraft.container" $pods | nindent 10 }}
          command:
            - pgraftctl
            - proxy
            - --from=$(PGRAFT_MEMBERS)
            - --listen=*
            - --name=$(POD_NAME)
            - --certificates=/run/secrets/pgraft
            - --tls-name=front
            - --password-file=/run/secrets/pgraft/password
            {{- if or .Values.proxy.poolMode (not (include "pgraft.poolMode" .)) }}
            - --pool-mode={{ .Values.proxy.poolMode | default "session" }}
            {{- end }}
            {{- range $mode, $number := $modePorts }}
            - --{{ $mode }}-port={{ $number }}
            {{- end }}
            {{- with .Values.proxy.httpPort }}
            - --http-port={{ . }}
            {{- end }}
            {{- if .Values.proxy.logLogins }}
            - --log-logins
            {{- end }}
            {{- range $name, $value := .Values.proxy.pgbouncerSettings }}
            - {{ printf "--pgbouncer-setting=%s=%s" $name (include "pgraft.text" $value) | quote }}
            {{- end }}
            {{- range .Values.proxy.options }}
            - {{ quote . }}
            {{- end }}
          env:
            - {{ include "pgraft.membersVariable" . | indent 14 | trim }}
            - name: POD_NAME
              valueFrom:
                fieldRef: {fieldPath: metadata.name}
            {{- range .Values.proxy.extraEnv }}
            - {{ toJson . }}
            {{- end }}
          ports:
            - {name: primary, containerPort: 6432}
            - {name: readers, containerPort: 6433}
            {{- range $mode, $number := $modePorts }}
            - {name: {{ $mode }}, containerPort: {{ $number }}}
            {{- end }}
            {{- with .Values.proxy.httpPort }}
            - {name: http, containerPort: {{ . }}}
            {{- end }}
          # a proxy stays ready while there is no primary, so that its clients wait
          readinessProbe:
            {{- with .Values.proxy.httpPort }}
            httpGet: {path: /readiness, port: {{ . }}}
            # the proxy does not answer while it waits for the name server
            timeoutSeconds: 5
            {{- else }}
            tcpSocket: {port: 6432}
            {{- end }}
            periodSeconds: 2
          # the Services send new clients for a moment after the pod was deleted, and those may wait for a switchover
          lifecycle:
            preStop:
              exec: {command: [sleep, "15"]}
          volumeMounts:
            - {name: secrets, mountPath: /run/secrets/pgraft, readOnly: true}
            - {name: tmp, mountPath: /tmp}
            {{- range .Values.proxy.extraVolumeMounts }}
            - {{ toJson . }}
            {{- end }}
      volumes:
        # of the members' Secret, a proxy gets only the certificate of the CA
        - name: secrets
          projected:
            defaultMode: 0440
            sources:
              - secret:
                  name: {{ include "pgraft.membersSecret" . | quote }}
                  items: [{key: ca.crt, path: ca.crt}]
              - secret:
                  name: {{ include "pgraft.proxySecret" . | quote }}
                  items:
                    - {key: {{ include "pgraft.proxyCertificate" . }}.crt, path: front.crt}
                    - {key: {{ include "pgraft.proxyCertificate" . }}.key, path: front.key}
                    - {key: password, path: password}
        # in memory, because PgBouncer's files have the password
        - name: tmp
          emptyDir: {medium: Memory}
        {{- range .Values.proxy.extraVolumes }}
        - {{ toJson . }}
        {{- end }}
{{- end }}
