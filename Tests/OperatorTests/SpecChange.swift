import KubernetesClient
import Testing

@testable import Operator

/// A change of one field of the spec, and whether it may restart pods. There is one for every field.
struct SpecChange: Sendable, CustomTestStringConvertible {
  var field: String
  var restarts: Bool
  var apply: @Sendable (inout ProgLogSpec) -> Void

  var testDescription: String { field }

  private init(_ field: String, restarts: Bool, _ apply: @escaping @Sendable (inout ProgLogSpec) -> Void) {
    self.field = field
    self.restarts = restarts
    self.apply = apply
  }

  static let all = whole + log + storage + services + outside + security + pods + additions + surroundings

  private static let whole = [
    SpecChange("replicas", restarts: false) { $0.replicas = 5 },
    SpecChange("isHibernated", restarts: false) { $0.isHibernated = true },
    SpecChange("image", restarts: true) { $0.image = "other" },
    SpecChange("imagePullPolicy", restarts: true) { $0.imagePullPolicy = .always },
    SpecChange("imagePullSecrets", restarts: true) { $0.imagePullSecrets = ["registry"] },
    SpecChange("logLevel", restarts: true) { $0.logLevel = .debug },
    SpecChange("settings", restarts: true) { $0.settings = ["merge-rate": "64MiB"] },
  ]

  private static let log = [
    SpecChange("log.maxStoreBytes", restarts: true) { $0.log.maxStoreBytes = 8_388_608 },
    SpecChange("log.maxIndexBytes", restarts: true) { $0.log.maxIndexBytes = 8192 },
    SpecChange("log.maxRecordBytes", restarts: true) { $0.log.maxRecordBytes = 1024 },
    SpecChange("log.maxBatchBytes", restarts: true) { $0.log.maxBatchBytes = 2048 },
    SpecChange("log.retentionBytes", restarts: true) { $0.log.retentionBytes = 1 << 30 },
    SpecChange("log.retentionAge", restarts: true) { $0.log.retentionAge = "168h" },
    SpecChange("log.offsetsRetention", restarts: true) { $0.log.offsetsRetention = "45d" },
    SpecChange("log.eraseWithin", restarts: true) { $0.log.eraseWithin = "30d" },
    SpecChange("httpValues", restarts: true) { $0.httpValues = .text },
  ]

  private static let storage = [
    SpecChange("storage.size", restarts: false) { $0.storage.size = "9Gi" },
    SpecChange("storage.growTo", restarts: false) { $0.storage.growTo = "90Gi" },
    SpecChange("storage.storageClassName", restarts: false) { $0.storage.storageClassName = "fast" },
    SpecChange("storage.whenDeleted", restarts: false) { $0.storage.whenDeleted = .delete },
    SpecChange("storage.whenScaled", restarts: false) { $0.storage.whenScaled = .retain },
  ]

  private static let services = [
    SpecChange("access.common.type", restarts: false) { $0.access.common.type = .nodePort },
    SpecChange("access.common.annotations", restarts: false) { $0.access.common.annotations = ["a": "b"] },
    SpecChange("access.common.labels", restarts: false) { $0.access.common.labels = ["a": "b"] },
    SpecChange("access.common.loadBalancerSourceRanges", restarts: false) {
      $0.access.common.loadBalancerSourceRanges = ["10.0.0.0/8"]
    },
    SpecChange("access.common.allocatesLoadBalancerNodePorts", restarts: false) {
      $0.access.common.allocatesLoadBalancerNodePorts = false
    },
    SpecChange("access.common.loadBalancerClass", restarts: false) { $0.access.common.loadBalancerClass = "x/y" },
    SpecChange("access.common.externalTrafficPolicy", restarts: false) {
      $0.access.common.externalTrafficPolicy = .local
    },
    SpecChange("access.overrides", restarts: false) {
      $0.access.overrides = ["log-0": .init(annotations: ["c": "d"], rpcNodePort: 30_000, advertisedHost: "h")]
    },
    SpecChange("service.type", restarts: false) { $0.service.type = .loadBalancer },
    SpecChange("service.annotations", restarts: false) { $0.service.annotations = ["a": "b"] },
    SpecChange("service.labels", restarts: false) { $0.service.labels = ["a": "b"] },
    SpecChange("service.loadBalancerSourceRanges", restarts: false) {
      $0.service.loadBalancerSourceRanges = ["10.0.0.0/8"]
    },
    SpecChange("service.allocatesLoadBalancerNodePorts", restarts: false) {
      $0.service.allocatesLoadBalancerNodePorts = false
    },
    SpecChange("service.loadBalancerClass", restarts: false) { $0.service.loadBalancerClass = "x/y" },
    SpecChange("service.externalTrafficPolicy", restarts: false) { $0.service.externalTrafficPolicy = .local },
  ]

  private static let outside: [SpecChange] = [
    SpecChange("externalKafka.bootstrapHost", restarts: false) { $0.externalKafka.bootstrapHost = "kafka" },
    SpecChange("externalKafka.bootstrapPort", restarts: false) { $0.externalKafka.bootstrapPort = 443 },
    SpecChange("externalKafka.bootstrapNodePort", restarts: false) { $0.externalKafka.bootstrapNodePort = 30_000 },
    SpecChange("externalKafka.brokerHost", restarts: false) { $0.externalKafka.brokerHost = "{pod}" },
    SpecChange("externalKafka.brokerPort", restarts: false) { $0.externalKafka.brokerPort = 443 },
    SpecChange("externalKafka.firstBrokerPort", restarts: false) { $0.externalKafka.firstBrokerPort = 9000 },
    SpecChange("externalKafka.hasOneAddress", restarts: false) { $0.externalKafka.hasOneAddress = true },
    SpecChange("externalKafka.firstBrokerNodePort", restarts: false) { $0.externalKafka.firstBrokerNodePort = 30_000 },
    SpecChange("externalKafka.certificateSecret", restarts: true) { $0.externalKafka.certificateSecret = "public" },
    SpecChange("externalKafka.route", restarts: false) { $0.externalKafka.route = .ingress(className: "nginx") },
    SpecChange("externalKafka.routeAnnotations", restarts: false) { $0.externalKafka.routeAnnotations = ["a": "b"] },
    SpecChange("externalKafka.networkPolicyPeers", restarts: false) {
      $0.externalKafka.networkPolicyPeers = [["podSelector": [:]]]
    },
    SpecChange("preferredLeaderZone", restarts: false) { $0.preferredLeaderZone = "b" },
  ]

  private static let security = [
    // The servers' mode changes only once they are stopped: that is the builder's own `tlsMode`.
    SpecChange("tls.mode", restarts: false) { $0.tls.mode = .disabled },
    SpecChange("exposesWithoutTLS", restarts: false) { $0.exposesWithoutTLS = true },
    SpecChange("tls.leafLifetime", restarts: false) { $0.tls.leafLifetime = 3600 },
    SpecChange("tls.trustGracePeriod", restarts: false) { $0.tls.trustGracePeriod = 1 },
    SpecChange("tls.secretPrefix", restarts: false) { $0.tls.secretPrefix = "theirs" },
    SpecChange("tls.adminSecret", restarts: false) { $0.tls.adminSecret = "theirs" },
    SpecChange("tls.extraNames", restarts: false) { $0.tls.extraNames = ["log.example.com"] },
    SpecChange("acl.rules", restarts: false) { $0.acl.rules = [.init(subject: "a", actions: [.admin])] },
    SpecChange("acl.configMap", restarts: false) { $0.acl.configMap = "rules" },
    SpecChange("users", restarts: false) { $0.users = [.init(name: "alice")] },
    SpecChange("grants", restarts: false) { $0.grants = [.init(namespace: "shop", prefix: "shop.")] },
    SpecChange("tls.issuer", restarts: false) { $0.tls.issuer = IssuerReference(name: "ca") },
    SpecChange("readers", restarts: true) { $0.readers = 2 },
    SpecChange("readerPods", restarts: false) { $0.readerPods = .init(nodeSelector: ["a": "b"]) },
    SpecChange("replaceAfter", restarts: false) { $0.replaceAfter = 60 },
    SpecChange("rolloutDeadline", restarts: false) { $0.rolloutDeadline = 60 },
    SpecChange("rolloutSettlingTime", restarts: false) { $0.rolloutSettlingTime = 1 },
    SpecChange("proxyProtocolFrom", restarts: true) { $0.proxyProtocolFrom = ["10.0.1.0/24"] },
    SpecChange("hasSchemaRegistry", restarts: true) { $0.hasSchemaRegistry = true },
    SpecChange("versionDelay", restarts: false) { $0.versionDelay = 1 },
    SpecChange("archive", restarts: true) { $0.archive = .init(bucket: .init(url: "s3://b")) },
    SpecChange("restore", restarts: true) { $0.restore = .init(bucket: .init(url: "s3://b")) },
    SpecChange("kafka.listeners", restarts: true) {
      $0.kafka.listeners = [.init(name: "a", port: 9095, usesTLS: true)]
    },
    SpecChange("kafka.usersSecret", restarts: true) { $0.kafka.usersSecret = "passwords" },
    SpecChange("kafka.hasUserPasswords", restarts: true) { $0.kafka.hasUserPasswords = true },
    SpecChange("kafka.autoCreatePartitions", restarts: true) { $0.kafka.autoCreatePartitions = 3 },
  ]

  private static let pods = [
    SpecChange("pods.resources.requests", restarts: true) { $0.pods.resources.requests = ["cpu": "0.5"] },
    SpecChange("pods.resources.limits", restarts: true) { $0.pods.resources.limits = ["memory": "1Gi"] },
    SpecChange("pods.annotations", restarts: true) { $0.pods.annotations = ["a": "b"] },
    SpecChange("pods.labels", restarts: true) { $0.pods.labels = ["a": "b"] },
    SpecChange("pods.nodeSelector", restarts: true) { $0.pods.nodeSelector = ["disk": "ssd"] },
    SpecChange("pods.affinity", restarts: true) { $0.pods.affinity = ["nodeAffinity": [:]] },
    SpecChange("pods.tolerations", restarts: true) { $0.pods.tolerations = [["key": "log", "operator": "Exists"]] },
    SpecChange("pods.topologySpreadConstraints", restarts: true) { $0.pods.topologySpreadConstraints = [] },
    SpecChange("pods.priorityClassName", restarts: true) { $0.pods.priorityClassName = "high" },
    SpecChange("pods.securityContext", restarts: true) { $0.pods.securityContext = ["fsGroup": 1] },
    SpecChange("pods.terminationGracePeriodSeconds", restarts: true) { $0.pods.terminationGracePeriodSeconds = 30 },
  ]

  private static let additions = [
    SpecChange("additions.environment", restarts: true) { $0.additions.environment = [["name": "A", "value": "b"]] },
    SpecChange("additions.sidecars", restarts: true) { $0.additions.sidecars = [["name": "a", "image": "b"]] },
    SpecChange("additions.initContainers", restarts: true) {
      $0.additions.initContainers = [["name": "a", "image": "b"]]
    },
    SpecChange("additions.volumes", restarts: true) { $0.additions.volumes = [["name": "a", "emptyDir": [:]]] },
    SpecChange("additions.volumeMounts", restarts: true) {
      $0.additions.volumeMounts = [["name": "a", "mountPath": "/a"]]
    },
    SpecChange("common.labels", restarts: true) { $0.common.labels = ["a": "b"] },
    SpecChange("common.annotations", restarts: true) { $0.common.annotations = ["a": "b"] },
    SpecChange("serviceAccount.annotations", restarts: true) { $0.serviceAccount.annotations = ["a": "b"] },
  ]

  private static let surroundings = [
    SpecChange("networkPolicy.isEnabled", restarts: false) { $0.networkPolicy.isEnabled = false },
    SpecChange("networkPolicy.clients", restarts: false) { $0.networkPolicy.clients = [["podSelector": [:]]] },
    SpecChange("podDisruptionBudget.isEnabled", restarts: false) { $0.podDisruptionBudget.isEnabled = false },
    SpecChange("monitoring.podMonitor", restarts: false) { $0.monitoring.podMonitor = true },
    SpecChange("monitoring.podMonitorLabels", restarts: false) { $0.monitoring.podMonitorLabels = ["a": "b"] },
  ]

  /// The paths of all fields of a spec.
  static func fields(of value: Any = ProgLogSpec(), at path: String = "") -> [String] {
    let mirror = Mirror(reflecting: value)
    let isPart = String(reflecting: type(of: value)).contains("ProgLogSpec") && mirror.displayStyle == .struct
    guard isPart else { return [path] }
    return mirror.children.flatMap { child in
      fields(of: child.value, at: (path.isEmpty ? "" : "\(path).") + (child.label ?? ""))
    }
  }
}
