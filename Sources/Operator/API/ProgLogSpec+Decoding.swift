import Basics
import KubernetesClient

extension ProgLogSpec {
  /// Ordinals of pods go from 0 to below this.
  static let mostReplicas = 9

  /// Reads and checks the spec of a resource. The API server has checked it by the CRD's schema already; an older CRD,
  /// one that somebody loosened, or a Kubernetes before 1.25, which passes over rules, must not make the operator do
  /// what it cannot.
  init(of resource: KubernetesObject) throws(InvalidSpec) {
    try Self.checkName(resource.name)
    let reader = try SpecReader(resource.content["spec"], at: "spec")
    replicas = Int(
      try reader.integer("replicas", allowed: "1, 3, 5, 7 or 9") {
        (1...Int64(Self.mostReplicas)).contains($0) && !$0.isMultiple(of: 2)
      } ?? Int64(replicas))
    let mostReaders = Int64(replicas > 1 ? Self.mostReaders : 0)
    readers = Int(
      try reader.integer(
        "readers", allowed: replicas > 1 ? "0 to \(mostReaders)" : "0, since one server has no follower to feed them"
      ) {
        (0...mostReaders).contains($0)
      } ?? 0)
    isHibernated = try reader.bool("hibernated") ?? isHibernated
    try readImage(reader)
    logLevel = try reader.choice("logLevel") ?? logLevel
    log = try LogSettings(reader.object("log"))
    settings = try ServerSettings.read(reader)
    httpValues = try reader.object("http").choice("values") ?? httpValues
    storage = try Storage(reader.object("storage"))
    access = try Access(reader.object("access"), log: resource.name)
    service = try ServiceSettings(reader.object("service"), otherwise: service.type)
    externalKafka = try ExternalKafka(reader.object("kafka").object("external"), log: resource.name)
    proxyProtocolFrom = try reader.texts(
      "proxyProtocolFrom", most: 64, longest: 49, allowed: "a range of addresses such as 10.0.1.0/24"
    ) { Syntax.isCIDR($0) && IPNetwork($0) != nil }
    preferredLeaderZone = try reader.object("leader").string(
      "preferredZone", allowed: "a zone's name, such as eu-west-1a", where: Syntax.isLabelValue)
    replaceAfter = try reader.seconds("replaceAfter", in: 10...365 * 86_400, allowed: "10s to 8760h, such as 15m")
    rolloutDeadline =
      try reader.seconds("rolloutDeadline", in: 10...365 * 86_400, allowed: "10s to 8760h, such as 15m")
      ?? rolloutDeadline
    rolloutSettlingTime =
      try reader.seconds("rolloutSettlingTime", in: 0...86_400, allowed: "0s to 24h, such as 5m") ?? rolloutSettlingTime
    tls = try TLS(reader.object("tls"), log: resource.name)
    exposesWithoutTLS = try reader.bool("exposeWithoutTLS")
    acl = try AccessControlList(reader.object("acl"))
    users = try User.list(reader)
    pods = try PodSettings(reader)
    let ofReaders = try reader.object("readerPods")
    readerPods = ofReaders.isEmpty ? nil : pods
    try readerPods?.readPlacement(ofReaders)
    additions = try PodAdditions(reader)
    common = Metadata(
      labels: try reader.labels("commonLabels"), annotations: try reader.annotations("commonAnnotations"))
    serviceAccount.annotations = try reader.object("serviceAccount").annotations("annotations")
    networkPolicy = try NetworkPolicySettings(reader.object("networkPolicy"))
    podDisruptionBudget.isEnabled =
      try reader.object("podDisruptionBudget").bool("enabled") ?? podDisruptionBudget.isEnabled
    monitoring = try Monitoring(reader.object("monitoring"))
    for entry in try reader.objects("grants", most: 256) { grants.append(try Grant(entry)) }
    versionDelay =
      try reader.seconds("versionDelay", in: 0...10 * 365 * 86_400, allowed: "0s to 87600h, such as 24h")
      ?? versionDelay
    let kafka = try reader.object("kafka")
    self.kafka.usersSecret = try kafka.string("usersSecret", allowed: "a Secret's name", where: Syntax.isObjectName)
    self.kafka.hasUserPasswords = try kafka.bool("userPasswords") ?? false
    self.kafka.autoCreatePartitions = try kafka.integer("autoCreatePartitions", in: 1...10_000)
    for entry in try kafka.objects("listeners", most: Listener.mostListeners) {
      self.kafka.listeners.append(try Listener(entry, log: resource.name))
    }
    hasSchemaRegistry = try reader.bool("schemaRegistry") ?? hasSchemaRegistry
    archive = try Archive(reader.object("archive"))
    restore = try Restore(reader.object("restore"))
    try checkExternalKafka(reader, log: resource.name)
    try checkListeners(with: tls.mode)
    try checkPasswords(with: tls.mode)
    try checkNamesAreShown(reader)
    try checkErasure(reader.object("log"))
    try checkLocalBytes(reader.object("archive"))
    try checkRegistryPort(reader)
    try checkSubjectGrants(reader)
  }

  /// The port and its variable are reserved only with the registry: other logs may have a sidecar there, such as Karapace.
  private func checkRegistryPort(_ reader: SpecReader) throws(InvalidSpec) {
    guard hasSchemaRegistry else { return }
    let number = Port.registry.number
    for container in additions.sidecars + additions.initContainers {
      let ports = container["ports"]?.array ?? []
      guard ports.contains(where: { $0["containerPort"]?.integer == number }) else { continue }
      throw reader.invalid(
        "schemaRegistry", "needs port \(number): give container \(container["name"]?.string ?? "") another one")
    }
    if additions.environment.contains(where: { $0["name"]?.string == Names.registryPortVariable }) {
      throw reader.invalid("schemaRegistry", "sets \(Names.registryPortVariable): remove it from spec.env")
    }
  }

  /// logd would refuse to start.
  private func checkLocalBytes(_ reader: SpecReader) throws(InvalidSpec) {
    let least = 4 * (log.maxStoreBytes ?? LogSettings.defaultStoreBytes)
    guard let bytes = archive?.localBytes, bytes < least else { return }
    throw reader.invalid(
      "localBytes", "must be at least \(least), which is four times log.maxStoreBytes, but is \(bytes)")
  }

  /// logd would refuse to start.
  private func checkErasure(_ reader: SpecReader) throws(InvalidSpec) {
    let (leastMargin, defaultRetention) = (Duration.seconds(10), "7d")
    let retention = archive.map { $0.retention ?? defaultRetention }
    guard let deadline = log.eraseWithin.flatMap(Syntax.duration), deadline != .zero,
      deadline < leastMargin + (retention.flatMap(Syntax.duration) ?? .zero)
    else { return }
    throw reader.invalid(
      "eraseWithin",
      "must be 0s, or at least 10s" + (retention.map { " longer than the archive's retention, which is \($0)" } ?? ""))
  }

  private mutating func readImage(_ reader: SpecReader) throws(InvalidSpec) {
    image = try reader.string("image", allowed: "an image name without spaces") {
      !$0.contains(where: \.isWhitespace)
    }
    imagePullPolicy = try reader.choice("imagePullPolicy")
    for secret in try reader.objects("imagePullSecrets", most: 16) {
      let name = try secret.string("name", allowed: "a Secret's name", where: Syntax.isObjectName)
      imagePullSecrets.append(try secret.required("name", name))
    }
  }

  private static func checkName(_ name: String) throws(InvalidSpec) {
    let startsWithLetter = name.utf8.first.map { (UInt8(ascii: "a")...UInt8(ascii: "z")).contains($0) } ?? false
    guard name.utf8.count <= Names.longestName, startsWithLetter, Syntax.isLabel(name) else {
      throw InvalidSpec(
        field: "metadata.name",
        message: "must have at most \(Names.longestName) characters (a-z, 0-9 and -), begin with a letter and "
          + "not end with -, but is \"\(name)\"")
    }
  }

  /// logd refuses to start with passwords and without certificates. Nothing is changed for an invalid spec, so servers of an
  /// earlier release keep running.
  ///
  /// - Parameter mode: the servers' mode of TLS, which may lag behind the spec.
  func checkPasswords(with mode: TLS.Mode) throws(InvalidSpec) {
    guard mode == .disabled else { return }
    let listener = kafka.listeners.firstIndex { $0.authentication == .password }
    let variable = additions.environment.firstIndex {
      $0["name"] == "PROGLOG_KAFKA_USERS_FILE"
        || $0["name"]?.string == Names.listenerVariable && $0["value"]?.string?.contains("login=password") == true
    }
    let fields = [
      kafka.usersSecret.map { _ in "kafka.usersSecret" }, listener.map { "kafka.listeners[\($0)].authentication" },
      variable.map { "env[\($0)]" },
    ]
    guard let field = fields.compactMap(\.self).first else { return }
    throw InvalidSpec(
      field: "spec.\(field)",
      message:
        "asks for passwords, but without TLS the log is open to everybody on its other ports. Remove it, or turn "
        + "TLS on: set spec.tls.mode to Managed and spec.hibernated to true in one edit, and end the hibernation when "
        + "the pods are gone")
  }

  /// Rules go by the names in clients' certificates; logd refuses to start with rules and without TLS.
  private func checkNamesAreShown(_ reader: SpecReader) throws(InvalidSpec) {
    guard tls.mode == .disabled else { return }
    let reason = "needs certificates, but spec.tls.mode is Disabled: remove it, or use Managed or Secrets"
    if !users.isEmpty { throw reader.invalid("users", reason) }
    if !acl.rules.isEmpty { throw reader.invalid("acl.rules", reason) }
    if acl.configMap != nil { throw reader.invalid("acl.configMap", reason) }
  }
}

extension ProgLogSpec.LogSettings {
  /// logd's default of `max-store-bytes`.
  fileprivate static let defaultStoreBytes: Int64 = 64 << 20
  /// Space that logd wants beside the largest record of a store.
  private static let recordOverheadBytes: Int64 = 1024

  init(_ reader: SpecReader) throws(InvalidSpec) {
    // At least twice the default record, at most what a position of 32 bits in the index can name.
    maxStoreBytes = try reader.integer("maxStoreBytes", in: (2 << 20)...(4 << 30) - 1)
    maxIndexBytes = try reader.integer("maxIndexBytes", in: 4096...(1 << 30))
    maxRecordBytes = try reader.integer("maxRecordBytes", in: 1...(64 << 20))
    maxBatchBytes = try reader.integer("maxBatchBytes", in: 1...(64 << 20))
    // 1 PiB is there to catch a wrong unit.
    retentionBytes = try reader.integer("retentionBytes", in: 0...(1 << 50))
    retentionAge = try reader.durationText("retentionAge", allowed: "a duration, such as 7d or 1h30m")
    eraseWithin = try reader.durationText("eraseWithin", allowed: "a duration, such as 30d")
    offsetsRetention = try reader.durationText("offsetsRetention", allowed: "1s or more, such as 45d") {
      $0 >= .seconds(1)
    }
    let storeBytes = maxStoreBytes ?? Self.defaultStoreBytes
    if let record = maxRecordBytes, record + Self.recordOverheadBytes > storeBytes {
      throw reader.invalid(
        "maxRecordBytes",
        "must be at least \(Self.recordOverheadBytes) below maxStoreBytes, which is \(storeBytes), but is \(record)")
    }
  }
}

extension ProgLogSpec.Storage {
  init(_ reader: SpecReader) throws(InvalidSpec) {
    func quantity(_ name: String) throws(InvalidSpec) -> String? {
      try reader.string(name, longest: 32, allowed: "a quantity of bytes such as 500Mi or 10Gi") {
        Quantity($0).map { $0.isWhole && $0.isPositive } ?? false
      }
    }
    size = try quantity("size") ?? size
    growTo = try quantity("growTo")
    storageClassName = try reader.string(
      "storageClassName", longest: 253, allowed: "the name of a storage class (a-z, 0-9, - and .)",
      where: Syntax.isObjectName)
    let retention = try reader.object("retention")
    whenDeleted = try retention.choice("whenDeleted") ?? whenDeleted
    whenScaled = try retention.choice("whenScaled") ?? whenScaled
  }
}

extension ProgLogSpec.TLS {
  /// A leaf is renewed when a third of its life is left; with less than an hour, a stop of the operator would be an outage.
  private static let leafLifetimes: ClosedRange<Int64> = 3600...10 * 365 * 86_400
  private static let trustGracePeriods: ClosedRange<Int64> = 0...86_400

  init(_ reader: SpecReader, log: String) throws(InvalidSpec) {
    mode = try reader.choice("mode") ?? mode
    leafLifetime =
      try reader.seconds(
        "leafLifetime", in: Self.leafLifetimes, allowed: "1h to 87600h, such as 2160h") ?? leafLifetime
    trustGracePeriod =
      try reader.seconds(
        "trustGracePeriod", in: Self.trustGracePeriods, allowed: "0s to 24h, such as 10m") ?? trustGracePeriod
    // With the pod's ordinal behind it, it is a Secret's name.
    secretPrefix = try reader.string("secretPrefix", longest: 251, allowed: "a valid prefix for Secret names") {
      Syntax.isObjectName($0)
    }
    adminSecret = try reader.string("adminSecret", allowed: "a Secret's name", where: Syntax.isObjectName)
    extraNames = try reader.texts(
      "extraNames", most: 32, longest: 253, allowed: "a host name, which may begin with *., or an IP address"
    ) { Syntax.isHostPattern($0) || Syntax.isIPAddress($0) }
    issuer = try IssuerReference(reader.object("issuerRef"))
    if issuer != nil {
      guard mode == .secrets else { throw reader.invalid("issuerRef", "needs spec.tls.mode to be Secrets") }
      secretPrefix = secretPrefix ?? "\(log)-server"
      adminSecret = adminSecret ?? "\(log)-admin"
    }
    guard mode == .secrets else { return }
    for (name, secret) in [("secretPrefix", secretPrefix), ("adminSecret", adminSecret)] where secret == nil {
      throw reader.invalid(name, "is missing, but required when spec.tls.mode is Secrets")
    }
  }
}

extension ProgLogSpec.Access {
  /// - Parameter log: the name of the ProgLog, of which those of its pods are made.
  init(_ reader: SpecReader, log: String) throws(InvalidSpec) {
    common = try ProgLogSpec.ServiceSettings(reader, otherwise: common.type)
    var ports: Set<Int64> = []
    for entry in try reader.objects("overrides", most: ProgLogSpec.mostReplicas) {
      let pod = try entry.required("pod", Self.pod(entry, of: log))
      guard overrides[pod] == nil else { throw entry.invalid("pod", "is \(pod), which already has an entry") }
      let override = try Override(entry)
      for (name, port) in [("rpcNodePort", override.rpcNodePort), ("httpNodePort", override.httpNodePort)] {
        guard let port else { continue }
        guard ports.insert(port).inserted else { throw entry.invalid(name, "is \(port), which is already used") }
      }
      overrides[pod] = override
    }
  }

  private static func pod(_ entry: SpecReader, of log: String) throws(InvalidSpec) -> String? {
    let last = ProgLogSpec.mostReplicas - 1
    let allowed = "the name of a pod of this log, \(Names.pod(log, 0)) to \(Names.pod(log, last))"
    return try entry.string("pod", allowed: allowed) { name in
      Names.ordinal(name, of: log).map((0...last).contains) ?? false
    }
  }
}

extension ProgLogSpec.Access.Override {
  init(_ reader: SpecReader) throws(InvalidSpec) {
    annotations = try reader.annotations("annotations")
    loadBalancerIP = try reader.string(
      "loadBalancerIP", allowed: "an IPv4 or IPv6 address", where: Syntax.isIPAddress)
    rpcNodePort = try reader.integer("rpcNodePort", in: ProgLogSpec.ExternalKafka.nodePorts)
    httpNodePort = try reader.integer("httpNodePort", in: ProgLogSpec.ExternalKafka.nodePorts)
    kafkaNodePort = try reader.integer("kafkaNodePort", in: ProgLogSpec.ExternalKafka.nodePorts)
    advertisedHost = try reader.string(
      "advertisedHost", longest: 253, allowed: "a host name or an IP address that clients can reach",
      where: Syntax.isAdvertisable)
  }
}

extension ProgLogSpec.AccessControlList {
  init(_ reader: SpecReader) throws(InvalidSpec) {
    for rule in try reader.objects("rules", most: 256) { rules.append(try Rule(rule)) }
    configMap = try reader.string("configMap", allowed: "a ConfigMap's name", where: Syntax.isObjectName)
    if configMap != nil, !rules.isEmpty {
      throw reader.invalid("configMap", "cannot be combined with spec.acl.rules: put the rules into the ConfigMap")
    }
  }
}

extension ProgLogSpec.AccessControlList.Rule {
  private enum Effect: String, CaseIterable {
    case allow = "Allow"
    case deny = "Deny"
  }

  init(_ reader: SpecReader) throws(InvalidSpec) {
    subject = try reader.required("subject", Self.name("subject", reader))
    object = try Self.name("object", reader) ?? "*"
    actions = try reader.required("actions", reader.choices("actions"))
    let effect: Effect = try reader.choice("effect") ?? .allow
    isDenied = effect == .deny
  }

  /// One field of a line of the policy, which logd takes up to 512 bytes of.
  private static func name(_ name: String, _ reader: SpecReader) throws(InvalidSpec) -> String? {
    try reader.string(name, longest: 512, allowed: "1 to 512 bytes without control characters") { text in
      text.utf8.allSatisfy { $0 >= 0x20 && $0 != 0x7F }
    }
  }
}

extension ProgLogSpec.User {
  /// The users of a spec.
  static func list(_ reader: SpecReader) throws(InvalidSpec) -> [Self] {
    var users: [Self] = []
    for entry in try reader.objects("users", most: 256) {
      let user = try Self(entry)
      // By the names of their Secrets, which tell all others apart too.
      if let other = users.first(where: { Names.userSecret("", $0.name) == Names.userSecret("", user.name) }) {
        throw entry.invalid(
          "name", "is \"\(user.name)\", which is already listed" + (other == user ? "" : " (\(other.name))"))
      }
      users.append(user)
    }
    return users
  }

  private init(_ reader: SpecReader) throws(InvalidSpec) {
    let name = try reader.string(
      "name", longest: 64,
      allowed:
        "at most 64 letters, digits or -_.@+, beginning and ending with a letter or digit, such as ada@example.com",
      where: Syntax.isUserName)
    self.name = try reader.required("name", name)
    actions = try reader.choices("actions") ?? actions
    secret = try ProgLogSpec.Metadata(ofSecret: reader.object("secret"))
  }
}

extension ProgLogSpec.ServiceSettings {
  init(_ reader: SpecReader, otherwise type: ProgLogSpec.AccessType) throws(InvalidSpec) {
    self.type = try reader.choice("type") ?? type
    annotations = try reader.annotations("annotations")
    labels = try reader.labels("labels")
    loadBalancerSourceRanges = try reader.texts(
      "loadBalancerSourceRanges", most: 64, longest: 49, allowed: "a range of addresses such as 203.0.113.0/24",
      where: Syntax.isCIDR)
    loadBalancerClass = try reader.loadBalancerClass("loadBalancerClass")
    externalTrafficPolicy = try reader.choice("externalTrafficPolicy")
    allocatesLoadBalancerNodePorts = try reader.bool("allocateLoadBalancerNodePorts")
  }
}

extension ProgLogSpec.Grant {
  fileprivate init(_ reader: SpecReader) throws(InvalidSpec) {
    namespace = try reader.required(
      "namespace", reader.string("namespace", longest: 63, allowed: "a namespace", where: Syntax.isLabel))
    prefix = try reader.required(
      "prefix",
      reader.string(
        "prefix", longest: Syntax.longestTopicName, allowed: "the beginning of topics' names, such as shop.",
        where: Syntax.isPartOfTopicName))
    limits = try Limits(reader.object("limits"))
    subjects = try reader.texts(
      "subjects", most: 16, longest: 64, allowed: "the beginning of subjects' names, such as shop/",
      where: Syntax.isSubjectPrefix)
  }
}

extension ProgLogSpec.Grant.Limits {
  fileprivate init(_ reader: SpecReader) throws(InvalidSpec) {
    // Up to 1 PiB, which is there to catch a wrong unit.
    let bytes: ClosedRange<Int64> = 1...(1 << 50)
    produceRate = try reader.byteCount("produceRate", in: bytes)
    consumeRate = try reader.byteCount("consumeRate", in: bytes)
    partitions = try reader.integer("partitions", in: 0...65_536)
    keptBytes = try reader.byteCount("keptBytes", in: bytes)
  }
}

extension ProgLogSpec.Monitoring {
  init(_ reader: SpecReader) throws(InvalidSpec) {
    podMonitor = try reader.bool("podMonitor") ?? podMonitor
    podMonitorLabels = try reader.labels("podMonitorLabels")
  }
}

extension ProgLogSpec.NetworkPolicySettings {
  init(_ reader: SpecReader) throws(InvalidSpec) {
    isEnabled = try reader.bool("enabled") ?? isEnabled
    clients = try reader.passedOn("clients", most: 64)
  }
}
