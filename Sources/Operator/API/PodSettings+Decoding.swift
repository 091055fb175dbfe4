import KubernetesClient

extension ProgLogSpec.PodSettings {
  /// - Parameter reader: of the spec itself, where these fields are.
  init(_ reader: SpecReader) throws(InvalidSpec) {
    try readPlacement(reader)
    annotations = try reader.annotations("podAnnotations")
    labels = try reader.labels("podLabels")
    securityContext = try reader.passedOn("securityContext")
    // logd takes up to 10 s to answer the calls at hand; an hour is there to catch a wrong unit.
    terminationGracePeriodSeconds =
      try reader.integer("terminationGracePeriodSeconds", in: 15...3600) ?? terminationGracePeriodSeconds
  }

  /// Reads the fields in which readers may differ from voters. An omitted one stays as it is.
  mutating func readPlacement(_ reader: SpecReader) throws(InvalidSpec) {
    if reader.member("resources") != .none { resources = try ProgLogSpec.Resources(reader.object("resources")) }
    if reader.member("nodeSelector") != .none { nodeSelector = try reader.labelValues("nodeSelector") }
    affinity = try reader.passedOn("affinity") ?? affinity
    tolerations = try reader.passedOn("tolerations", most: 64) ?? tolerations
    topologySpreadConstraints = try reader.passedOn("topologySpreadConstraints", most: 16) ?? topologySpreadConstraints
    priorityClassName =
      try reader.string("priorityClassName", allowed: "the name of a priority class", where: Syntax.isObjectName)
      ?? priorityClassName
  }
}

extension ProgLogSpec.Resources {
  /// logd shrinks its budgets down to this limit. With less, it starts, and is killed under load.
  private static let leastMemory = "256Mi"

  init(_ reader: SpecReader) throws(InvalidSpec) {
    requests = try reader.quantities("requests")
    limits = try reader.quantities("limits")
    // Kubernetes takes 0 for no limit.
    if let text = limits["memory"], let limit = Quantity(text), let least = Quantity(Self.leastMemory),
      limit.isPositive,
      limit < least
    {
      throw reader.invalid("limits.memory", "must be at least \(Self.leastMemory), but is \(text)")
    }
    for name in requests.keys.sorted() {
      guard let request = requests[name].flatMap(Quantity.init), let limit = limits[name].flatMap(Quantity.init) else {
        continue
      }
      guard request <= limit else {
        throw reader.invalid("requests.\(name)", "must not exceed \(reader.path).limits.\(name)")
      }
    }
  }
}

/// Whatever a pod's spec takes, but for what logd or the operator would trip over.
extension ProgLogSpec.PodAdditions {
  /// - Parameter reader: of the spec itself, where these fields are.
  init(_ reader: SpecReader) throws(InvalidSpec) {
    environment = try Self.named(
      "env", reader, most: 128, longest: 128, allowed: "a variable's name, such as HTTPS_PROXY",
      where: Syntax.isVariableName
    ) { name, entry throws(InvalidSpec) in
      guard !name.hasPrefix("LOGD_"), name != Names.podAddressVariable else {
        throw entry.invalid("name", "is reserved: set logd's options in spec.settings")
      }
    }
    volumes = try Self.named(
      "volumes", reader, most: 64, allowed: "a volume's name, such as plugins", where: Syntax.isLabel
    ) { name, entry throws(InvalidSpec) in
      guard !Names.volumes.contains(name) else {
        throw entry.invalid("name", "is the name of one of the servers' own volumes")
      }
    }
    initContainers = try Self.containers("initContainers", reader)
    sidecars = try Self.containers("sidecars", reader)
    for (index, container) in sidecars.enumerated()
    where initContainers.contains(where: { $0["name"] == container["name"] }) {
      throw reader.invalid("sidecars[\(index)].name", "is also the name of one of spec.initContainers")
    }
    volumeMounts = try Self.mounts(reader)
  }

  /// Objects with a name that none of the others has.
  /// - Parameter check: whatever else speaks against one.
  private static func named(
    _ field: String, _ reader: SpecReader, most: Int, longest: Int = 63, allowed: String,
    where isAllowed: (String) -> Bool, check: (String, SpecReader) throws(InvalidSpec) -> Void
  ) throws(InvalidSpec) -> [JSONValue] {
    var names: Set<String> = []
    for entry in try reader.objects(field, most: most) {
      let name = try entry.required(
        "name", entry.string("name", longest: longest, allowed: allowed, where: isAllowed))
      try check(name, entry)
      guard names.insert(name).inserted else { throw entry.invalid("name", "is \"\(name)\", which is already listed") }
    }
    return reader.member(field)?.asPartOfPod.array ?? []
  }

  private static func containers(_ field: String, _ reader: SpecReader) throws(InvalidSpec) -> [JSONValue] {
    try named(
      field, reader, most: 16, allowed: "a container's name, such as exporter", where: Syntax.isLabel
    ) { name, container throws(InvalidSpec) in
      guard name != Names.container else {
        throw container.invalid("name", "is the name of the server's own container")
      }
      for port in try container.objects("ports", most: 64) {
        // The containers of a pod share its ports.
        if let number = port.member("containerPort")?.integer,
          let taken = Port.allCases.first(where: {
            $0.number == number && !Port.ofKafka.contains($0) && $0 != .registry
          })
        {
          throw port.invalid("containerPort", "is \(number), on which logd listens (\(taken.rawValue))")
        }
      }
      for mount in try container.objects("volumeMounts", most: 64)
      where mount.member("name")?.string == Names.dataVolume {
        guard try mount.bool("readOnly") == true else {
          throw mount.invalid("readOnly", "must be true: only logd may write to the log")
        }
      }
    }
  }

  private static func mounts(_ reader: SpecReader) throws(InvalidSpec) -> [JSONValue] {
    var paths: Set<String> = []
    for mount in try reader.objects("volumeMounts", most: 64) {
      let path = try mount.required(
        "mountPath",
        mount.string("mountPath", longest: 1024, allowed: "a path that begins with /") { $0.hasPrefix("/") })
      _ = try mount.required(
        "name", mount.string("name", longest: 63, allowed: "a volume's name", where: Syntax.isLabel))
      if let taken = Names.directories.first(where: { isWithin($0, path) || isWithin(path, $0) }) {
        throw mount.invalid("mountPath", "overlaps \(taken), which logd needs")
      }
      guard paths.insert(path).inserted else {
        throw mount.invalid("mountPath", "is \"\(path)\", which is already listed")
      }
    }
    return reader.member("volumeMounts")?.asPartOfPod.array ?? []
  }

  /// Whether a path is that of a directory or leads below it.
  static func isWithin(_ path: String, _ directory: String) -> Bool {
    path.split(separator: "/").starts(with: directory.split(separator: "/"))
  }
}
