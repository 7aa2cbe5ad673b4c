# The image of deploy/container/Dockerfile, with your registry and a tag or digest.  If empty, it is
# "pgraft" with the chart's appVersion as its tag.
image: ""
imagePullPolicy: ""
imagePullSecrets: []

# The names of all objects begin with this, or else with the name of the release.
fullnameOverride: ""

# The DNS domain of the Kubernetes cluster, for generated certificates.
clusterDomain: cluster.local

# With false, the members wait for "pgraft init".
createCluster: true

# Options of "pgraftctl init" for a new cluster, such as --no-data-checksums or --networks=10.0.0.0/8.
initOptions: []

# Settings of PostgreSQL and pgraft for all members, such as shared_buffers: 2GB.
settings: {}

# Lines of pg_hba.conf.  They come before the rule that admits all roles with a password and TLS.
hba: []

# A role, and a database that it owns.
application:
  role: ""
  # If empty, it has the name of the role.
  database: ""
  # A Secret with the role's password.  If empty, the chart generates one.
  existingSecret: ""

# Backups with pgBackRest.  They are on if s3.bucket or claimName is set.
backup:
  s3: {bucket: "", endpoint: "", region: ""}
  # A PersistentVolumeClaim that all members can mount, instead of S3.
  claimName: ""
  # The directory in the bucket or volume.  If empty, it is /NAMESPACE/NAME.
  path: ""
  # A Secret with variables of pgBackRest, such as PGBACKREST_REPO1_S3_KEY and PGBACKREST_REPO1_S3_KEY_SECRET.
  existingSecret: ""
  # More options of pgBackRest, such as repo1-s3-uri-style: path.
  options: {}
  # When to take full and incremental backups, as in a CronJob.
  schedule: "0 4 * * *"
  incrementalSchedule: ""
  timeZone: ""
  # When a standby proves that the newest backup can be restored, or "none".  If empty, it is "0 6 * * 0", but "none"
  # for a cluster that an older chart has created.
  restoreTestSchedule: ""
  # A directory in the members' pods for that test.  If empty, it uses the data volume.
  restoreTestDirectory: ""
  # The number of full backups to keep.
  retention: 7
  # With monitoring.enabled, an alert fires when the newest backup is older.
  maxAgeHours: 26

# Creates a new cluster from backups, if mode is set.
restore:
  # "replace" continues a lost cluster in the repository under "backup".  "copy" only reads the repository below,
  # removes the passwords, and disables subscriptions, foreign tables and scheduled jobs.  A restore needs one of them.
  mode: ""
  # For "replace": today's date, such as "2030-01-31", to confirm that the old members are permanently gone.
  oldMembersGoneAsOf: ""
  s3: {bucket: "", endpoint: "", region: ""}
  claimName: ""
  path: ""
  existingSecret: ""
  options: {}
  # Such as "2030-01-31 14:30:00+00".  If empty, the whole archive is replayed.
  targetTime: ""
  # Instead of a time: a transaction or an LSN, which is itself left out, or the name of a restore point.
  targetXid: ""
  targetLsn: ""
  targetName: ""
  # Without a target: continue although recovery has ended at a gap in the archive.
  allowDataLoss: false

# A PodMonitor, and a PrometheusRule for overdue backups.  Needs the Prometheus Operator.
monitoring:
  enabled: false
  # The labels by which your Prometheus selects them.
  labels: {}
  interval: 15s

members:
  count: 3
  # A Secret with password, ca.crt, node1.crt, node1.key and so on.  If empty, the chart generates one.
  existingSecret: ""
  # After a change of these two, "helm upgrade" prints the steps to take.
  storage:
    size: 10Gi
    className: ""
  # HTTPS if pgraft.http_ssl is on.
  probeScheme: HTTP
  # Two members never share a node.  A trial on fewer nodes needs "preferred".
  antiAffinity: required
  # How long a deleted pod may keep running while another member is down: 30 days.
  terminationGracePeriodSeconds: 2592000
  # For a cloud identity with access to the backups.  The members need no access to the Kubernetes API.
  serviceAccountName: ""
  resources:
    requests: {cpu: 100m, memory: 256Mi}
  nodeSelector: {}
  tolerations: []
  priorityClassName: ""
  podAnnotations: {}
  extraEnv: []
  extraVolumes: []
  extraVolumeMounts: []

proxy:
  # Without proxies there is no Service for the primary, and clients list all members.
  enabled: true
  count: 2
  # A Secret with password, front.crt and front.key.  If empty, the chart generates one.
  existingSecret: ""
  # More host names for the generated certificate, such as that of a load balancer.
  hostNames: []
  # In "session" mode, applications work as they do on a server.  With "transaction" they must not keep session state.
  # Empty means session mode, except that proxies of release 1.6 or earlier that have had no mode need one.
  poolMode: ""
  # Further ports of the Service for the primary, each in that mode.  0 means none.
  sessionPort: 0
  transactionPort: 0
  # The port of the pods for /readiness and /metrics.  0 means none.
  httpPort: 8009
  # Log each login with the client's address.
  logLogins: false
  # More settings of PgBouncer, such as max_client_conn: 2000.
  pgbouncerSettings: {}
  # More options of "pgraftctl proxy", such as --max-lag=64.
  options: []
  service:
    type: ClusterIP
    annotations: {}
  antiAffinity: preferred
  resources:
    requests: {cpu: 50m, memory: 64Mi}
  nodeSelector: {}
  tolerations: []
  priorityClassName: ""
  podAnnotations: {}
  extraEnv: []
  extraVolumes: []
  extraVolumeMounts: []

# The pods that set up the cluster and start backups.  By default they have the nodeSelector and the
# tolerations of the members.
jobs:
  resources:
    requests: {cpu: 10m, memory: 64Mi}
  nodeSelector: {}
  tolerations: []
  priorityClassName: ""
  podAnnotations: {}
