# One address for the primary, and one for readers (docs/deploy/kubernetes.md).  Needs the members of
# pgraft.yaml, and a Secret "pgraft-proxy" with front.crt, front.key and the proxy's password.
#
# scripts/update-manifests has generated this file from deploy/helm/pgraft.
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: "pgraft-proxy"
  labels:
    app.kubernetes.io/name: pgraft
    app.kubernetes.io/instance: "pgraft"
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: "pgraft-proxy"}
---
apiVersion: v1
kind: Service
metadata:
  name: "pgraft-primary"
  labels:
    app.kubernetes.io/name: pgraft
    app.kubernetes.io/instance: "pgraft"
spec:
  type: ClusterIP
  selector: {app: "pgraft-proxy"}
  ports:
    - {name: postgresql, port: 5432, targetPort: 6432}
---
apiVersion: v1
kind: Service
metadata:
  name: "pgraft-readers"
  labels:
    app.kubernetes.io/name: pgraft
    app.kubernetes.io/instance: "pgraft"
spec:
  type: ClusterIP
  selector: {app: "pgraft-proxy"}
  ports:
    - {name: postgresql, port: 5432, targetPort: 6433}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: "pgraft-proxy"
  labels:
    app.kubernetes.io/name: pgraft
    app.kubernetes.io/instance: "pgraft"
spec:
  replicas: 2
  selector:
    matchLabels: {app: "pgraft-proxy"}
  template:
    metadata:
      labels:
        app: "pgraft-proxy"
        app.kubernetes.io/name: pgraft
        app.kubernetes.io/instance: "pgraft"
    spec:
      automountServiceAccountToken: false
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
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {app: "pgraft-proxy"}
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app: "pgraft-proxy"}
      containers:
        - name: proxy
          image: pgraft
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          resources:
            requests:
              cpu: 50m
              memory: 64Mi
          command:
            - pgraftctl
            - proxy
            - --from=$(PGRAFT_MEMBERS)
            - --listen=*
            - --name=$(POD_NAME)
            - --certificates=/run/secrets/pgraft
            - --tls-name=front
            - --password-file=/run/secrets/pgraft/password
            - --pool-mode=session
            - --http-port=8009
          env:
            - name: PGRAFT_MEMBERS
              value: ""
              valueFrom:
                configMapKeyRef: {name: "pgraft-members", key: hosts}
            - name: POD_NAME
              valueFrom:
                fieldRef: {fieldPath: metadata.name}
          ports:
            - {name: primary, containerPort: 6432}
            - {name: readers, containerPort: 6433}
            - {name: http, containerPort: 8009}
          # a proxy stays ready while there is no primary, so that its clients wait
          readinessProbe:
            httpGet: {path: /readiness, port: 8009}
            # the proxy does not answer while it waits for the name server
            timeoutSeconds: 5
            periodSeconds: 2
          # the Services send new clients for a moment after the pod was deleted, and those may wait for a switchover
          lifecycle:
            preStop:
              exec: {command: [sleep, "15"]}
          volumeMounts:
            - {name: secrets, mountPath: /run/secrets/pgraft, readOnly: true}
            - {name: tmp, mountPath: /tmp}
      volumes:
        # of the members' Secret, a proxy gets only the certificate of the CA
        - name: secrets
          projected:
            defaultMode: 0440
            sources:
              - secret:
                  name: "pgraft"
                  items: [{key: ca.crt, path: ca.crt}]
              - secret:
                  name: "pgraft-proxy"
                  items:
                    - {key: front.crt, path: front.crt}
                    - {key: front.key, path: front.key}
                    - {key: password, path: password}
        # in memory, because PgBouncer's files have the password
        - name: tmp
          emptyDir: {medium: Memory}
# checksum 911e2d0104f376bc
