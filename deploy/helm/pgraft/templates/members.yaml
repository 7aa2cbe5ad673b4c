{{- $name := include "pgraft.name" . }}
{{- $pods := dict "root" . "app" $name "values" .Values.members }}
{{- $backup := include "pgraft.repository" (list . "backup") | fromJson }}
{{- $restore := include "pgraft.repository" (list . "restore") | fromJson }}
{{- $claims := list $backup.claim $restore.claim | compact | uniq }}

{{- /* pgBackRest's archive-async writes there, and the root file system is read-only. */}}
{{- $spool := empty $backup | ternary "" "/var/spool/pgbackrest" }}
{{- range .Values.members.extraVolumeMounts }}
{{- if hasPrefix (print (clean .mountPath) "/") (print $spool "/") }}{{ $spool = "" }}{{ end }}
{{- end }}

{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
{{- include "pgraft.checkStorage" (list $ .) }}
{{- end -}}
apiVersion: v1
kind: ConfigMap
metadata: {{- include "pgraft.metadata" (list . "-members") | nindent 2 }}
data:
  hosts: {{ include "pgraft.members" . | quote }}
---
apiVersion: v1
kind: Service
metadata: {{- include "pgraft.metadata" (list . "") | nindent 2 }}
spec:
  clusterIP: None
  # members find each other before they are ready
  publishNotReadyAddresses: true
  selector: {app: {{ quote $name }}}
  ports:
    - {name: postgresql, port: 5432}
    - {name: members, port: 7001}
    - {name: http, port: 8008}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {{- include "pgraft.metadata" (list . "") | nindent 2 }}
spec: {{- include "pgraft.budget" $pods | nindent 2 }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {{- include "pgraft.metadata" (list . "") | nindent 2 }}
spec:
  serviceName: {{ quote $name }}
  replicas: {{ .Values.members.count }}
  # a member that waits for a primary is not ready, and must not hold up the next one
  podManagementPolicy: Parallel
  # the proxies may get the old address of a replaced pod from the name server for so long
  minReadySeconds: 30
  selector:
    matchLabels: {app: {{ quote $name }}}
  template:
    metadata:
      labels: {{- include "pgraft.podLabels" $pods | nindent 8 }}
      {{- with .Values.members.podAnnotations }}
      annotations: {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      {{- include "pgraft.pod" $pods | nindent 6 }}
      {{- with .Values.members.serviceAccountName }}
      serviceAccountName: {{ quote . }}
      {{- end }}
      # "pgraft pre-stop" keeps a member running while another one is down
      terminationGracePeriodSeconds: {{ .Values.members.terminationGracePeriodSeconds | default 2592000 | int }}
      containers:
        - name: pgraft
          {{- include "pgraft.container" $pods | nindent 10 }}
          env:
            - {{ include "pgraft.membersVariable" . | indent 14 | trim }}
            {{- range concat ($backup.env | default list) (.Values.members.extraEnv | default list) }}
            - {{ toJson . }}
            {{- end }}
          {{- with $backup.secret }}
          envFrom:
            - secretRef: {name: {{ quote . }}}
          {{- end }}
          ports:
            - {name: postgresql, containerPort: 5432}
            - {name: members, containerPort: 7001}
            - {name: http, containerPort: 8008}
          livenessProbe:
            exec: {command: [pgraft, alive]}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 3
            terminationGracePeriodSeconds: 120
          readinessProbe:
            httpGet: {path: /readiness, port: 8008, scheme: {{ .Values.members.probeScheme }}}
            periodSeconds: 2
            timeoutSeconds: 1
            failureThreshold: 2
          lifecycle:
            preStop:
              exec: {command: [pgraft, pre-stop]}
          volumeMounts:
            - {name: data, mountPath: /var/lib/postgresql}
            - {name: secrets, mountPath: /run/secrets/pgraft, readOnly: true}
            - {name: proxy-password, mountPath: /run/secrets/pgraft-proxy, readOnly: true}
            - {name: memory, mountPath: /dev/shm}
            - {name: sockets, mountPath: /run/postgresql}
            - {name: tmp, mountPath: /tmp}
            {{- with $spool }}
            - {name: tmp, mountPath: {{ . }}, subPath: pgbackrest-spool}
            {{- end }}
            {{- range $i, $claim := $claims }}
            - {name: repository-{{ $i }}, mountPath: {{ print "/var/lib/pgbackrest/" $claim | quote }}, readOnly: {{ ne $claim ($backup.claim | default "") }}}
            {{- end }}
            {{- range .Values.members.extraVolumeMounts }}
            - {{ toJson . }}
            {{- end }}
      volumes:
        - name: secrets
          secret: {secretName: {{ include "pgraft.membersSecret" . | quote }}, defaultMode: 0440}
        # for "pgraft init" and "pgraft admit-proxy"
        - name: proxy-password
          secret:
            secretName: {{ include "pgraft.proxySecret" . | quote }}
            defaultMode: 0440
            optional: true
            items: [{key: password, path: password}]
        - name: memory
          emptyDir: {medium: Memory}
        - name: sockets
          emptyDir: {}
        - name: tmp
          emptyDir: {}
        {{- range $i, $claim := $claims }}
        - name: repository-{{ $i }}
          persistentVolumeClaim: {claimName: {{ quote $claim }}}
        {{- end }}
        {{- range .Values.members.extraVolumes }}
        - {{ toJson . }}
        {{- end }}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.members.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: {storage: {{ .Values.members.storage.size | quote }}}
