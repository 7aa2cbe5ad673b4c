# The image of deploy/container/Dockerfile, with your registry and a tag or digest.  If empty, it is
# "pgraft" with the chart's appVersion as its tag.
image: ""
imagePullPolicy: ""
imagePullSecrets: []

# The names of all objects begin with this, or else with the name of the release.
fullnameOverride: ""

# The DNS domain of the Kubernetes cluster, for generated certificates.
clusterDomain: cluster.local

members:
  # Before you lower the number, run "pgraftctl remove" for each member that goes.
  count: 3
  # A Secret with password, ca.crt, node1.crt, node1.key and so on.  If empty, the chart generates one.
  # Argo CD and "helm template" would generate another one each time, so they need this value.
  existingSecret: ""
  # Kubernetes lets nobody change these two after the installation.
  storage:
    size: 10Gi
    className: ""
  # HTTPS if pgraft.http_ssl is on.
  probeScheme: HTTP
  # With "required", two members never share a node.
  antiAffinity: preferred
  resources: {}
  nodeSelector: {}
  tolerations: []
  priorityClassName: ""
  podAnnotations: {}

proxy:
  # Without proxies there is no Service for the primary, and clients list all members.
  enabled: true
  count: 2
  # A Secret with password, front.crt and front.key.  If empty, the chart generates one.
  existingSecret: ""
  # More host names for the generated certificate, such as that of a load balancer.
  hostNames: []
  # A further port of the Service for the primary, in session mode, such as 6434.  0 means none.
  sessionPort: 0
  # The port of the pods for /readiness and /metrics.  An image of release 1.2 needs 0, which means none.
  httpPort: 8009
  # Log each login with the client's address.
  logLogins: false
  # More settings of PgBouncer, such as max_client_conn: 2000.
  pgbouncerSettings: {}
  # More options of "pgraftctl proxy", such as --pool-mode=session.
  options: []
  service:
    type: ClusterIP
    annotations: {}
  antiAffinity: preferred
  resources: {}
  nodeSelector: {}
  tolerations: []
  priorityClassName: ""
  podAnnotations: {}
