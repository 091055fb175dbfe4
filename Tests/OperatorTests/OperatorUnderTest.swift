import KubernetesClient
import Logging
import Synchronization
import Testing

@testable import Operator

/// A reconciler with caches that are filled when the test says so.
struct OperatorUnderTest {
  let cluster: InMemoryCluster
  let servers: InMemoryServers
  let view: ObjectCache
  let reconciler: Reconciler
  let types: [ResourceType]

  static let types = [ResourceType.progLog] + ResourceType.children(Capabilities())
  static let defaults = OperatorDefaults(image: "logd:test")
  /// 2024-01-01T00:00:00Z.
  static let time: Int64 = 1_704_067_200
  /// Seconds of one turn: three without a change are longer than any time of grace.
  static let turn: Int64 = 300

  /// - Parameters:
  ///   - api: what stands between the operator and the cluster; the cluster itself when nil.
  ///   - members: the same for its servers.
  ///   - installation: by which other operators know it.
  init(
    _ cluster: InMemoryCluster, api: (any KubernetesAPI)? = nil, members: (any MemberClient)? = nil,
    installation: Installation? = nil, isElected: Bool = true, defaults: OperatorDefaults = defaults,
    capabilities: Capabilities = Capabilities(), mirrorClient: (any MirrorClient)? = nil,
    queueClient: (any QueueClient)? = nil
  ) {
    let queues: [ResourceType] = queueClient == nil ? [] : [.progLogQueue]
    let mirrors: [ResourceType] = mirrorClient == nil ? [] : [.progLogMirror]
    types = Self.types + ResourceType.ofTeams(capabilities) + mirrors + queues
    let time = { @Sendable in cluster.time.withLock { $0 } }
    self.cluster = cluster
    servers = InMemoryServers(cluster)
    let stores = types.map { ($0, [ObjectStore(indexers: ObjectCache.indexers)]) }
    view = ObjectCache(stores: Dictionary(uniqueKeysWithValues: stores), expectations: Expectations())
    let api = api ?? cluster
    let events = EventRecorder(client: api, component: "test", instance: "test", logger: .silent)
    let observer = Observer(
      api: api, view: view, members: members ?? servers, adminCertificates: AdminCertificates(),
      capabilities: { capabilities }, time: time)
    let start = ContinuousClock.now
    reconciler = Reconciler(
      observer: observer, planner: Planner(defaults: defaults), events: events, installation: installation,
      isElected: isElected,
      neighbours: Neighbours { start + .seconds(time() - Self.time) }, mirrorClient: mirrorClient,
      queueClient: queueClient,
      now: OperatorClock(seconds: time).text)
  }

  /// Lets the caches see everything.
  func sync(_ types: [ResourceType]? = nil) {
    for type in types ?? self.types {
      let isByPeople = [.progLog, .progLogTopic, .progLogUser, .progLogMirror, .progLogQueue].contains(type)
      let objects = cluster.all(type, labelSelector: isByPeople ? nil : Names.childSelector)
      for change in view.stores[type]?.first?.replace(with: objects) ?? [] { view.expectations.saw(change, of: type) }
    }
  }

  /// The current assessment, with up-to-date caches.
  var assessment: Assessment {
    get async throws {
      let resource = try #require(cluster[.progLog, "log"])
      sync()
      let state = reconciler.states[resource.key] ?? LogState(uid: resource.uid)
      return try await reconciler.observer.observe(resource, reconciler.planner, state.refusals, state.replacements)
    }
  }

  /// The plan for what is there now.
  var plan: [Step] { get async throws { reconciler.planner.plan(try await assessment) } }

  /// Makes one pass, and returns its delay or throws its first error.
  @discardableResult
  func reconcile(_ name: String = "log") async throws(KubernetesError) -> Duration? {
    let result = await reconciler.reconcile(ObjectKey(namespace: "default", name: name), logger: .silent)
    if let error = result.errors.first { throw error }
    return result.delay
  }

  /// Runs the operator and the controllers until the next pass would stop a pod.
  func prepareRestart() async throws {
    for _ in 0..<8 where try await !plan.contains(where: { $0.stopsPod && $0.isExecutable }) {
      try await reconcile()
      cluster.runControllers()
    }
    cluster.forgetWrites()
  }

  /// Runs operator, cluster and servers in turns until none changes anything. Returns false if they never come to rest.
  @discardableResult
  func settle(_ faults: InMemoryCluster.Faults = .init()) async throws(KubernetesError) -> Bool {
    var quiet = 0
    for _ in 0..<120 {
      let before = (cluster.revision, servers.changes.count)
      cluster.time.withLock { $0 += Self.turn }
      cluster.runControllers(faults)
      servers.advance()
      sync()
      for resource in cluster.all(.progLog) { try await reconcile(resource.name) }
      cluster.runControllers(faults)
      quiet = before == (cluster.revision, servers.changes.count) ? quiet + 1 : 0
      // Changes among the servers show one turn later.
      if quiet == 3 { return true }
    }
    return false
  }
}

extension Planner {
  /// The plan for what was observed.
  func steps(_ observation: Observation) -> [Step] { plan(assess(observation)) }
}

extension InMemoryCluster {
  /// Applies a ProgLog as a person would. Where the spec is silent it is one server without TLS: most tests are about neither.
  func apply(spec: JSONValue, name: String = "log") {
    var spec = spec
    if spec["replicas"] == nil { spec["replicas"] = 1 }
    if spec["tls"] == nil {
      spec["tls"] = ["mode": "Disabled"]
      spec["exposeWithoutTLS"] = true
    }
    edit(.progLog, name) { $0["spec"] = spec }
  }

  /// The second and the third server are gone for good, with their volumes.
  func loseTwoOfThree() {
    for ordinal in 1...2 {
      remove(.persistentVolumeClaim, "data-log-\(ordinal)")
      remove(.pod, "log-\(ordinal)")
    }
  }

  func annotate(_ annotation: String, _ value: String) {
    edit(.progLog, "log") { content in
      var annotations = content[path: "metadata", "annotations"] ?? [:]
      annotations[annotation] = .string(value)
      content["metadata"]?["annotations"] = annotations
    }
  }

  func condition(_ type: String, of name: String = "log") -> (status: String?, reason: String?, message: String?) {
    let condition = self[.progLog, name]?.condition(type)
    return (condition?["status"]?.string, condition?["reason"]?.string, condition?["message"]?.string)
  }

  /// Every object but for what differs between two runs of the same: uids, versions, generations, times, keys and events.
  var essence: [String: JSONValue] {
    let objects = state.withLock { $0.objects }
    var result: [String: JSONValue] = [:]
    for (subject, object) in objects where subject.type != .event {
      var content = object.content
      for field in ["uid", "resourceVersion", "generation"] { content["metadata"]?[field] = nil }
      let owners = content[path: "metadata", "ownerReferences"]?.array?.map { $0["kind"] ?? nil }
      content["metadata"]?["ownerReferences"] = owners.map { .array($0) }
      content["status"]?["observedGeneration"] = nil
      content["status"]?["firstMember"]?["incarnation"] = nil
      let conditions = content[path: "status", "conditions"]?.array?.map { condition in
        var condition = condition
        condition["observedGeneration"] = nil
        condition["lastTransitionTime"] = nil
        return condition
      }
      if let conditions { content["status"]?["conditions"] = .array(conditions) }
      // Made of uids, and moving with every record.
      let members = content[path: "status", "members"]?.array?.map { member in
        ["matchIndex", "commitIndex", "lag", "incarnation"].reduce(into: member) { $0[$1] = nil }
      }
      if let members { content["status"]?["members"] = .array(members) }
      content["status"]?["clusterID"] = nil
      content["status"]?["certificates"] = nil
      // A removed user's certificates are refused from when the operator learns of it, which a crash delays.
      if let validity = content[path: "data", CertificateValidity.file]?.string {
        content["data"]?[CertificateValidity.file] = .string(validity.replacing(/\S+ # removed/, with: "# removed"))
        content["metadata"]?["annotations"]?[Names.appliedAnnotation] = nil
      }
      if subject.type == .secret {
        for annotation in [Names.writtenAnnotation, Names.appliedAnnotation] {
          content["metadata"]?["annotations"]?[annotation] = nil
        }
        let trusted = SecretContents(object)[Names.trustKey]?.split(separator: "BEGIN CERTIFICATE").count ?? 0
        let keys = (content["data"]?.object ?? [:]).keys.sorted().map { JSONValue.string($0) }
        content["data"] = .array(keys + [.integer(Int64(trusted))])
      }
      result["\(subject.type.kind) \(subject.key.name)"] = content
    }
    return result
  }
}

extension Logger {
  static let silent = Logger(label: "test", factory: { _ in SwiftLogNoOpLogHandler() })
}
