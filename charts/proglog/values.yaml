# Values of the chart proglog, which creates one ProgLog, named after the release. The operator must be installed.
# Unknown keys are rejected. `kubectl explain proglog.spec` describes each field in detail.

# The number of servers: 1, 3, 5, 7 or 9. 3 tolerate the loss of one, 5 of two. A number set with `kubectl scale` stays until this value
# changes.
replicas: 3
# Further servers that serve consumers and never vote: up to 16, with at least 3 replicas.
readers: null
# For readers, in place of the values of the same names: resources, nodeSelector, affinity, tolerations,
# topologySpreadConstraints and priorityClassName.
readerPods: {}

# True stops all servers but keeps everything they need.
hibernated: false

# The servers' image. Empty: the operator's default.
image: ""
# Always, IfNotPresent or Never. Empty: Kubernetes decides by the image's tag.
imagePullPolicy: ""
# Secrets for pulling the image, such as [{name: registry}].
imagePullSecrets: []

# trace, debug, info, notice, warning, error or critical
logLevel: info

# More settings of logd by their names, such as {merge-rate: 64MiB, max-staleness: 1m}.
settings: {}

log: {}
  # Sizes in bytes at which a segment is full.
  # maxStoreBytes: 67108864
  # maxIndexBytes: 1048576
  # The largest record with its key and headers, and the largest batch that a producer may send, in bytes.
  # maxRecordBytes: 1048576
  # maxBatchBytes: 1048576
  # The size that topics without retention of their own share, and the age at which their records expire. Compacted topics
  # are exempt. If omitted, everything is kept.
  # retentionBytes: 10737418240
  # retentionAge: 168h
  # eraseWithin: 30d
  # How long an unused consumer group keeps its offsets.
  # offsetsRetention: 7d

http:
  # How the JSON API writes record values: Base64 or Text.
  values: Base64

storage:
  # Size and class of each server's volume; an empty class is the cluster's default. Volumes grow while the servers run. With three servers
  # or more, another class or a smaller size gives each one a new volume in turn; a single server keeps its volume.
  size: 1Gi
  storageClassName: ""
  # The size up to which the volumes grow by themselves when they run low on space, such as 500Gi. Empty: they do not.
  growTo: ""
  retention:
    # Retain or Delete the volume claims when the log is deleted, and when a server is removed.
    whenDeleted: Retain
    whenScaled: Delete

access:
  # How each individual server is exposed: LoadBalancer, NodePort or ClusterIP.
  type: LoadBalancer
  annotations: {}
  labels: {}
  # The address ranges that load balancers admit, such as [203.0.113.0/24]. Empty: all.
  loadBalancerSourceRanges: []
  loadBalancerClass: ""
  # Set allocateLoadBalancerNodePorts to false, here or under service, if load balancers send traffic straight to the pods.
  # Cluster, or Local, which preserves the clients' addresses. Empty: the default of Kubernetes, Cluster.
  externalTrafficPolicy: ""
  # Settings for individual pods, such as {pod: mylog-0, advertisedHost: log-0.example.com}. The other fields are
  # annotations, loadBalancerIP, rpcNodePort, httpNodePort and kafkaNodePort.
  overrides: []

service:
  # The Service in front of all servers: ClusterIP, NodePort or LoadBalancer.
  type: ClusterIP
  annotations: {}
  labels: {}
  loadBalancerSourceRanges: []
  loadBalancerClass: ""
  externalTrafficPolicy: ""

# The address ranges of load balancers that may name their clients with the PROXY protocol, such as 10.0.1.0/24.
proxyProtocolFrom: []

# A server whose node has been lost or drained for this long, such as 15m, gets a new volume on another node. Empty: a person decides.
replaceAfter: ""

# A change of the pods is taken back if a server is not ready this long after its restart. Empty: 10m.
rolloutDeadline: ""
# A server must stay ready this long with such a change before the next one gets it. Empty: 1m.
rolloutSettlingTime: ""

leader:
  # Leadership is moved to a server in this zone, such as eu-west-1a. Empty: it stays where the election put it.
  preferredZone: ""

tls:
  # Managed: the operator runs a certificate authority for the log. Secrets: certificates come from elsewhere, such as
  # cert-manager. Disabled: plaintext, and anyone who can reach a server may do everything.
  mode: Managed
  # For Managed: the lifetime of certificates, and how long the old and the new authority are both trusted at each stage of a change.
  leafLifetime: 2160h
  trustGracePeriod: 10m
  # For Secrets: the servers' Secrets are named PREFIX-0, PREFIX-1, …; adminSecret is the operator's own.
  secretPrefix: ""
  adminSecret: ""
  # For Secrets: cert-manager fills them from this issuer, such as {name: company-ca, kind: ClusterIssuer}.
  issuerRef: {}
  # Additional DNS names and IP addresses for every server's certificate.
  extraNames: []

# With tls.mode Disabled, the log gets addresses outside Kubernetes only if this is true. Anyone who reaches one may do everything.
exposeWithoutTLS: null

# Clients, such as [{name: ada@example.com}, {name: billing, actions: [consume]}]. Each gets a Secret with its certificate and the servers'
# addresses, and may perform its actions (produce, consume, admin, monitor).
users: []

acl:
  # Additional rules, such as {subject: billing.example.com, actions: [consume], effect: Deny}. Whatever no rule allows is denied.
  rules: []
  # A ConfigMap with casbin's model.conf and policy.csv, which replaces the rules and the users' actions.
  configMap: ""

# Requests and limits of each server, such as {requests: {cpu: 500m, memory: 256Mi}}.
resources: {}

podAnnotations: {}
podLabels: {}
nodeSelector: {}
affinity: {}
tolerations: []
# null: spread over zones and nodes as far as possible. An empty list turns spreading off.
topologySpreadConstraints: null
priorityClassName: ""
# Merged over the default, which satisfies the restricted Pod Security standard. A field set to "" is omitted. OpenShift assigns user and
# groups itself: {runAsUser: "", runAsGroup: "", fsGroup: ""}.
securityContext: {}
terminationGracePeriodSeconds: 60

# Labels and annotations for every object created for the log, including pods and volume claims.
commonLabels: {}
commonAnnotations: {}
serviceAccount:
  # Clouds use them to assign identities to containers that run beside the servers, such as {eks.amazonaws.com/role-arn: …}.
  annotations: {}

# Added to the pods, each as in a pod's spec: environment variables of the servers, containers that run beside and before them, volumes,
# and where the servers mount these.
env: []
sidecars: []
initContainers: []
volumes: []
volumeMounts: []

networkPolicy:
  enabled: true
  # Who can reach the client ports, as in the `from` of a NetworkPolicy. null: everybody. An empty list: only the servers
  # themselves and the operator.
  clients: null

podDisruptionBudget:
  enabled: true

monitoring:
  # Creates a PodMonitor for the servers. Needs monitoring.podMonitors in the operator's chart.
  podMonitor: false
  podMonitorLabels: {}

# Which topics other namespaces may use, such as [{namespace: shop, prefix: shop.}]; see docs/kubernetes/teams.md.
grants: []
# How long after an upgrade the servers can still be rolled back, before the cluster's version is raised. Empty: 24h.
versionDelay: ""
# For Kafka's clients: usersSecret, userPasswords, autoCreatePartitions; see docs/using/kafka.md. For those outside the cluster: external, such as
# {bootstrapHost: kafka.example.com, brokerHost: "{pod}.kafka.example.com", gateway: {name: edge}}; see docs/kubernetes/external-access.md.
# For ports with other security: listeners, such as [{name: plain, port: 9095, tls: false}]; see docs/kubernetes/listeners.md.
kafka: {}
# true serves Confluent's schema registry API on port 8081; see docs/using/schemas.md.
schemaRegistry: null
# Continuous backup, such as {url: s3://backups/logs, credentialsSecret: s3}; see docs/operating/backup.md. With localBytes, old records leave the
# volumes; see docs/operating/tiering.md.
archive: {}
# Starts a new log from such a backup, such as {url: s3://backups/logs, credentialsSecret: s3, time: "2026-11-21T15:04:05Z"}.
restore: {}

tests:
  # The image with logctl that `helm test` runs. Empty: the value `image`, else that of the running servers when the release is upgraded,
  # else proglog/logd with the chart's appVersion.
  image: ""

# Replaces the release's name.
fullnameOverride: ""
