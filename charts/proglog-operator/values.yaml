# Values of the chart proglog-operator. Unknown keys are rejected.

# The number of operator pods. Only the one that holds the Lease is active; if it fails, another takes over within seconds.
replicas: 2

image:
  # The operator's image. An empty tag is the chart's appVersion.
  repository: proglog/operator
  tag: ""
  # sha256:…; takes precedence over the tag.
  digest: ""
  pullPolicy: IfNotPresent

logdImage:
  # The image of the log servers, for ProgLogs without spec.image. An empty tag is the chart's appVersion.
  repository: proglog/logd
  tag: ""
  # sha256:…; takes precedence over the tag.
  digest: ""

# Names of Secrets of type kubernetes.io/dockerconfigjson in the release's namespace, for pulling the operator's image.
imagePullSecrets: []

# Serve only ProgLogs in these namespaces, with a Role in each. Empty: all namespaces, with a ClusterRole.
watchNamespaces: []

# trace, debug, info, notice, warning, error or critical
logLevel: info
# text, or json for log collectors; in a pod, auto means json
logFormat: text

# Environment variables of the operator's container. OpenTelemetry's variables turn on tracing:
#   - {name: OTEL_EXPORTER_OTLP_ENDPOINT, value: http://collector.monitoring:4318}
env: []

crds:
  # Installs the ProgLog resource definition. Uninstalling the release keeps it, because deleting it would delete every
  # ProgLog in the cluster.
  install: true

rbac:
  # Creates the roles that the operator needs and binds them to its service account. If false, the operator's Lease is named
  # proglog-operator instead of after the release.
  create: true
  # Lets the cluster roles view, edit and admin read or edit ProgLogs.
  aggregate: true
  # Lets the operator create Ingresses or TLSRoutes for spec.kafka.external. Whoever may edit a ProgLog then chooses their host names and
  # annotations.
  ingresses: false
  tlsRoutes: false
  # Lets the operator create cert-manager's Certificates, for spec.tls.issuerRef.
  certificates: false
  # Lets the operator serve ProgLogMirrors, for which it creates Deployments. With roles of your own, set PROGLOG_OPERATOR_MIRRORS in `env`.
  mirrors: true
  # Lets the operator read and patch PersistentVolumes, to keep a replaced server's volume until its successor votes. Without it, or with
  # watchNamespaces, spec.replaceAfter replaces nothing and the status asks a person.
  volumes: true

serviceAccount:
  create: true
  # Empty: the release's name.
  name: ""
  annotations: {}

metrics:
  # A Service for /metrics, with the annotations that Prometheus uses for discovery.
  service:
    enabled: true
    port: 8081
    annotations:
      prometheus.io/scrape: "true"
      prometheus.io/path: /metrics
      prometheus.io/port: "8081"

monitoring:
  # Lets the operator create a PodMonitor for each ProgLog with spec.monitoring.podMonitor. The cluster needs the Prometheus
  # operator's resource definitions.
  podMonitors: false
  # A PodMonitor for the operator itself. Your Prometheus selects it by its labels, such as {release: prometheus}.
  podMonitor:
    enabled: false
    labels: {}
    # Such as 30s. Empty: Prometheus' default.
    interval: ""
  # A PrometheusRule with alerts: not ready, no leader, quorum at risk, expiring certificates, disks filling up, a plan that is
  # held back, an operator that is down or failing, consumer groups that fall behind. They need the PodMonitors of the operator
  # and of the logs.
  alerts:
    enabled: false
    labels: {}
    # The address of docs/operations.md: each alert links to its section there.
    runbooks: docs/operations.md
    # How old a consumer group's oldest unread record may be before ProgLogGroupBehind fires.
    groupLagSeconds: 600
    # How old a queue's oldest unfinished record may be, beyond the queue's delay, before ProgLogQueueBehind fires.
    queueAgeSeconds: 600
  # Dashboards for Grafana, of logs, topics, groups, queues and the operator, in a ConfigMap. Grafana's chart loads those with this label.
  dashboards:
    enabled: false
    labels: {grafana_dashboard: "1"}
    # Such as {grafana_folder: ProgLog}.
    annotations: {}

resources:
  requests:
    # Its share of a busy node. With much less, it misses the renewal of its Lease and the answers of servers.
    cpu: 200m
    memory: 64Mi
  # Enough for a thousand ProgLogs: their objects are kept in memory.
  limits:
    memory: 512Mi

# A field set to "" is omitted. OpenShift assigns user and group itself: {runAsUser: "", runAsGroup: ""}.
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  seccompProfile:
    type: RuntimeDefault
podAnnotations: {}
podLabels: {}
nodeSelector: {}
tolerations: []
# Empty: on different nodes if possible.
affinity: {}
priorityClassName: ""

# Replaces the release's name in the names of all objects.
fullnameOverride: ""
