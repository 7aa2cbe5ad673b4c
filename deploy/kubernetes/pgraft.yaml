# Three members (docs/deploy/kubernetes.md).  Needs the image "pgraft", and a Secret "pgraft" with the
# superuser's password and the members' certificates.  Once, to create the cluster:
#
#	kubectl exec pgraft-0 -- pgraft init
#
# scripts/update-manifests has generated this file from deploy/helm/pgraft.
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: "pgraft"
  labels:
    app.kubernetes.io/name: pgraft
    app.kubernetes.io/instance: "pgraft"
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: "pgraft"}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: "pgraft-members"
  labels:
    app.kubernetes.io/name: pgraft
    app.kubernetes.io/instance: "pgraft"
data:
  hosts: "pgraft-0.pgraft,pgraft-1.pgraft,pgraft-2.pgraft"
---
apiVersion: v1
kind: Service
metadata:
  name: "pgraft"
  labels:
    app.kubernetes.io/name: pgraft
    app.kubernetes.io/instance: "pgraft"
spec:
  clusterIP: None
  # members find each other before they are ready
  publishNotReadyAddresses: true
  selector: {app: "pgraft"}
  ports:
    - {name: postgresql, port: 5432}
    - {name: members, port: 7001}
    - {name: http, port: 8008}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: "pgraft"
  labels:
    app.kubernetes.io/name: pgraft
    app.kubernetes.io/instance: "pgraft"
spec:
  serviceName: "pgraft"
  replicas: 3
  # a member that waits for a primary is not ready, and must not hold up the next one
  podManagementPolicy: Parallel
  # the proxies may get the old address of a replaced pod from the name server for so long
  minReadySeconds: 30
  selector:
    matchLabels: {app: "pgraft"}
  template:
    metadata:
      labels:
        app: "pgraft"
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
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {app: "pgraft"}
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app: "pgraft"}
      # "pgraft pre-stop" keeps a member running while another one is down
      terminationGracePeriodSeconds: 2592000
      containers:
        - name: pgraft
          image: pgraft
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          resources:
            requests:
              cpu: 100m
              memory: 256Mi
          env:
            - name: PGRAFT_MEMBERS
              value: ""
              valueFrom:
                configMapKeyRef: {name: "pgraft-members", key: hosts}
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
            httpGet: {path: /readiness, port: 8008, scheme: HTTP}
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
      volumes:
        - name: secrets
          secret: {secretName: "pgraft", defaultMode: 0440}
        # for "pgraft init" and "pgraft admit-proxy"
        - name: proxy-password
          secret:
            secretName: "pgraft-proxy"
            defaultMode: 0440
            optional: true
            items: [{key: password, path: password}]
        - name: memory
          emptyDir: {medium: Memory}
        - name: sockets
          emptyDir: {}
        - name: tmp
          emptyDir: {}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: "10Gi"}
# checksum a996de0d7bacdab8
