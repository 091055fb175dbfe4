import KubernetesClient

/// `spec` of a ProgLog, with its defaults filled in. The same fields, defaults and rules as the CRD's schema.
struct ProgLogSpec: Sendable, Hashable {
  /// How many servers vote on each record: odd, 1 to 9.
  var replicas = 3
  /// The servers that never vote. Their ordinals follow those of the voters.
  var readers = 0
  /// With nine voters, the cluster then has seven places left for other members.
  static let mostReaders = 16
  var servers: Int { replicas + readers }
  /// The reason for the number of servers, in a clause.
  var sizeClause: String { "spec.replicas is \(replicas)" + (readers > 0 ? " and spec.readers is \(readers)" : "") }
  /// No servers run; everything that they need is kept.
  var isHibernated = false
  /// Nil: the operator's own default.
  var image: String?
  var imagePullPolicy: ImagePullPolicy?
  /// Names of Secrets.
  var imagePullSecrets: [String] = []
  var logLevel = LogLevel.info
  var log = LogSettings()
  /// More settings of logd, by their names; see `ServerSettings`.
  var settings: [String: String] = [:]
  var httpValues = HTTPValues.base64
  var storage = Storage()
  var access = Access()
  var service = ServiceSettings(type: .clusterIP)
  var externalKafka = ExternalKafka()
  /// The address ranges of load balancers that may name their clients.
  var proxyProtocolFrom: [String] = []
  /// `leader.preferredZone`.
  var preferredLeaderZone: String?
  /// How long a server's node may be lost or drained before the server gets a new volume, in seconds; nil: a person decides.
  var replaceAfter: Int64?
  /// The seconds that a server has to become ready with a changed pod. An autoscaler adds a node within half the default.
  var rolloutDeadline: Int64 = 600
  /// The seconds that a server must stay ready with a changed pod before the next one gets the change.
  var rolloutSettlingTime: Int64 = 60
  var tls = TLS()
  /// Whether servers without TLS may have addresses outside Kubernetes; nil: the owner has not decided. See `Exposure`.
  var exposesWithoutTLS: Bool?
  var acl = AccessControlList()
  var users: [User] = []
  var pods = PodSettings()
  /// `pods` with `spec.readerPods` laid over it, if that has any field.
  var readerPods: PodSettings?
  func pods(of ordinal: Int) -> PodSettings { ordinal < replicas ? pods : readerPods ?? pods }
  var additions = PodAdditions()
  /// The labels and annotations of every object that is created for the log.
  var common = Metadata()
  var serviceAccount = ServiceAccountSettings()
  var networkPolicy = NetworkPolicySettings()
  var podDisruptionBudget = DisruptionBudgetSettings()
  var monitoring = Monitoring()
  /// Which topics the ProgLogTopics and ProgLogUsers of other namespaces may name.
  var grants: [Grant] = []
  /// For how long all servers must support a newer version of the cluster before it is raised, after which there is no way back to older
  /// servers. In seconds.
  var versionDelay: Int64 = 86_400
  var kafka = Kafka()
  /// `schemaRegistry`: whether the servers offer Confluent's registry API.
  var hasSchemaRegistry = false
  /// Where the log is copied to all the time; nil: nowhere.
  var archive: Archive?
  /// The archive that a new log is restored from; nil: it starts empty.
  var restore: Restore?

  struct Kafka: Sendable, Hashable {
    /// The Secret with those who log in with a password.
    var usersSecret: String?
    /// Whether ProgLogUsers can have generated passwords.
    var hasUserPasswords = false
    /// The partition count of topics that are created when a client first names them; nil: none are created that way.
    var autoCreatePartitions: Int64?
    var listeners: [Listener] = []
  }

  enum ImagePullPolicy: String, CaseIterable {
    case always = "Always"
    case ifNotPresent = "IfNotPresent"
    case never = "Never"
  }

  enum LogLevel: String, CaseIterable {
    case trace
    case debug
    case info
    case notice
    case warning
    case error
    case critical
  }

  enum AccessType: String, CaseIterable {
    case loadBalancer = "LoadBalancer"
    case nodePort = "NodePort"
    case clusterIP = "ClusterIP"
  }

  /// Which nodes pass on what comes from outside, by the names of a Service's spec.
  enum TrafficPolicy: String, CaseIterable {
    /// Every node, under its own address.
    case cluster = "Cluster"
    /// Those that have a pod of the Service, under the client's address.
    case local = "Local"
  }

  /// How the JSON API writes the values of records.
  enum HTTPValues: String, CaseIterable {
    case base64 = "Base64"
    /// As they are.
    case text = "Text"
  }

  enum Retention: String, CaseIterable {
    case retain = "Retain"
    case delete = "Delete"
  }

  /// Sizes in bytes; nil leaves them to logd.
  struct LogSettings: Sendable, Hashable {
    var maxStoreBytes: Int64?
    var maxIndexBytes: Int64?
    var maxRecordBytes: Int64?
    var maxBatchBytes: Int64?
    /// Records are removed from the front of the log when it holds more; nil: never for its size.
    var retentionBytes: Int64?
    /// As logd reads it, such as `168h`; nil: never for its age.
    var retentionAge: String?
    /// As logd reads it: how soon removed records must leave the volumes and the archive.
    var eraseWithin: String?
    /// The time for which an unused group keeps its offsets, as logd reads it.
    var offsetsRetention: String?
  }

  struct Storage: Sendable, Hashable {
    var size = "1Gi"
    /// The size up to which volumes grow by themselves; nil: they do not.
    var growTo: String?
    var storageClassName: String?
    var whenDeleted = Retention.retain
    var whenScaled = Retention.delete

    var sizeBytes: UInt64 { Quantity(size)?.whole ?? 0 }
  }

  /// Fields that every Service of ours may be given.
  struct ServiceSettings: Sendable, Hashable {
    var type: AccessType
    var annotations: [String: String] = [:]
    var labels: [String: String] = [:]
    /// CIDRs; of load balancers.
    var loadBalancerSourceRanges: [String] = []
    var loadBalancerClass: String?
    /// The policy for Service types that are reachable from outside; nil: keep Kubernetes' default, or the value that
    /// somebody else has set.
    var externalTrafficPolicy: TrafficPolicy?
    /// Nil keeps the default of Kubernetes.
    var allocatesLoadBalancerNodePorts: Bool?
  }

  /// The Services of single pods.
  struct Access: Sendable, Hashable {
    var common = ServiceSettings(type: .loadBalancer)
    /// The settings that differ for individual pods, by pod name.
    var overrides: [String: Override] = [:]

    struct Override: Sendable, Hashable {
      /// Added to the common ones; those of the same key win.
      var annotations: [String: String] = [:]
      /// The address that the load balancer is to have (`spec.loadBalancerIP`), where its maker heeds that.
      var loadBalancerIP: String?
      /// The ports on every node, for gRPC, HTTP and Kafka; nil: Kubernetes chooses.
      var rpcNodePort: Int64?
      var httpNodePort: Int64?
      var kafkaNodePort: Int64?
      /// The host that clients are told of in place of the Service's own, such as a DNS name that points at it.
      var advertisedHost: String?
    }
  }

  struct TLS: Sendable, Hashable {
    var mode = Mode.managed
    /// The lifetime of certificates that the operator issues, in seconds.
    var leafLifetime: Int64 = 90 * 86_400
    /// For how long both authorities are trusted before the next stage of a roll: by then every client must have read the
    /// bundle. In seconds.
    var trustGracePeriod: Int64 = 600
    /// The Secrets' names in the mode Secrets: `NAME-0`, … hold `tls.crt`, `tls.key` and `ca.crt` of each server;
    /// `ADMIN` holds those of the operator.
    var secretPrefix: String?
    var adminSecret: String?
    /// Further names and IP addresses of every server's certificate.
    var extraNames: [String] = []
    /// The issuer that cert-manager fills those Secrets from; nil: the operator creates no Certificates.
    var issuer: IssuerReference?

    enum Mode: String, CaseIterable {
      /// An own authority, which the operator keeps.
      case managed = "Managed"
      /// Certificates from Secrets that somebody else writes, such as cert-manager.
      case secrets = "Secrets"
      /// Whoever reaches a server may do all, and everybody on the way reads all.
      case disabled = "Disabled"
    }
  }

  /// Who may do what, beside `users`.
  struct AccessControlList: Sendable, Hashable {
    var rules: [Rule] = []
    /// A ConfigMap with `model.conf` and `policy.csv`, in place of rules and of what users are permitted.
    var configMap: String?

    struct Rule: Sendable, Hashable {
      /// The common name of a client's certificate.
      var subject: String
      var object = "*"
      var actions: [Action]
      var isDenied = false
    }
  }

  enum Action: String, CaseIterable {
    case produce
    case consume
    case admin
    case monitor
  }

  /// A client for which a certificate is issued.
  struct User: Sendable, Hashable {
    /// The common name of its certificate; see ``Names/userSecret(_:_:)``.
    var name: String
    var actions: [Action] = [.produce, .consume]
    /// Labels and annotations of its Secret.
    var secret = Metadata()
  }

  struct PodSettings: Sendable, Hashable {
    var resources = Resources()
    var annotations: [String: String] = [:]
    var labels: [String: String] = [:]
    var nodeSelector: [String: String] = [:]
    /// As in a pod's spec; passed on as they are.
    var affinity: JSONValue?
    var tolerations: JSONValue?
    /// Nil: over zones and nodes as far as it can be had.
    var topologySpreadConstraints: JSONValue?
    var priorityClassName: String?
    /// Laid over the pod's own.
    var securityContext: JSONValue?
    var terminationGracePeriodSeconds: Int64 = 60
  }

  /// A user's additions to the pods, each written as in a pod's spec.
  struct PodAdditions: Sendable, Hashable {
    /// Variables of logd's environment.
    var environment: [JSONValue] = []
    var sidecars: [JSONValue] = []
    var initContainers: [JSONValue] = []
    var volumes: [JSONValue] = []
    /// Additional mounts of logd's container.
    var volumeMounts: [JSONValue] = []
  }

  struct Metadata: Sendable, Hashable {
    var labels: [String: String] = [:]
    var annotations: [String: String] = [:]
  }

  struct ServiceAccountSettings: Sendable, Hashable {
    var annotations: [String: String] = [:]
  }

  struct NetworkPolicySettings: Sendable, Hashable {
    var isEnabled = true
    /// NetworkPolicyPeers that reach the clients' ports; nil: everybody.
    var clients: JSONValue?
  }

  struct DisruptionBudgetSettings: Sendable, Hashable {
    var isEnabled = true
  }

  struct Grant: Sendable, Hashable {
    var namespace: String
    /// With which the names of the topics begin.
    var prefix: String
    var limits = Limits()
    /// Further prefixes, for subjects of the schema registry only.
    var subjects: [String] = []

    /// The limits that these topics share; nil: unlimited.
    struct Limits: Sendable, Hashable {
      /// Bytes a second.
      var produceRate: Int64?
      var consumeRate: Int64?
      var partitions: Int64?
      /// The total size that they may be configured to retain, in bytes.
      var keptBytes: Int64?
    }
  }

  struct Monitoring: Sendable, Hashable {
    /// Makes a PodMonitor, where the cluster knows them.
    var podMonitor = false
    var podMonitorLabels: [String: String] = [:]
  }

  /// Quantities by resource name.
  struct Resources: Sendable, Hashable {
    var requests: [String: String] = [:]
    var limits: [String: String] = [:]
  }
}
