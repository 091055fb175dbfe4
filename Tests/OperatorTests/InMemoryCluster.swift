import KubernetesClient
import Synchronization

/// An API server in memory: server-side apply that knows who owns what, uids, generations, resource versions, watches,
/// and counts of writes. `InMemoryCluster+Controllers` plays Kubernetes' own controllers.
final class InMemoryCluster: KubernetesAPI {
  struct Subject: Hashable {
    var type: ResourceType
    var key: ObjectKey
  }

  struct State {
    var objects: [Subject: KubernetesObject] = [:]
    /// The content that each field manager applied last.
    var applied: [Subject: [String: JSONValue]] = [:]
    /// The fields that admission sets in every applied or created object of a type.
    var admission: [ResourceType: JSONValue] = [:]
    var revision: Int64 = 100
    /// Requests that would change something, but for events and leases.
    var writes: [String] = []
    var watchers: [(ResourceType, String?, AsyncStream<WatchEvent>.Continuation)] = []
  }

  let state = Mutex(State())
  /// The state of the servers in its pods; see `InMemoryServers`.
  let serverState = Mutex(InMemoryServers.State())

  /// With what the pods of a template are refused.
  let podRefusal = Mutex<KubernetesError?>(nil)

  /// Seconds since 1970.
  let time = Mutex(OperatorUnderTest.time)

  var revision: Int64 { state.withLock { $0.revision } }
  var writes: [String] { state.withLock { $0.writes } }
  func forgetWrites() { state.withLock { $0.writes = [] } }

  /// The same at this moment, which goes its own way from here. Nobody watches it.
  func copy() -> InMemoryCluster {
    let copy = InMemoryCluster()
    var objects = state.withLock { $0 }
    objects.watchers = []
    copy.state.withLock { $0 = objects }
    let servers = serverState.withLock { $0 }
    copy.serverState.withLock { $0 = servers }
    let now = time.withLock { $0 }
    copy.time.withLock { $0 = now }
    return copy
  }

  subscript(type: ResourceType, name: String, in namespace: String = "default") -> KubernetesObject? {
    state.withLock { $0.objects[Subject(type: type, key: ObjectKey(namespace: namespace, name: name))] }
  }

  func all(_ type: ResourceType, labelSelector: String? = nil) -> [KubernetesObject] {
    state.withLock { $0.all(type, labelSelector) }
  }

  /// Changes an object, or makes it, as somebody other than the operator.
  func edit(
    _ type: ResourceType, _ name: String, in namespace: String = "default", _ change: (inout JSONValue) -> Void
  ) {
    state.withLock { state in
      let subject = Subject(type: type, key: ObjectKey(namespace: namespace, name: name))
      var content =
        state.objects[subject]?.content ?? [
          "apiVersion": .string(type.apiVersion), "kind": .string(type.kind),
          "metadata": ["name": .string(name), "namespace": .string(namespace)],
        ]
      change(&content)
      state.store(content, subject)
    }
  }

  func remove(_ type: ResourceType, _ name: String, in namespace: String = "default") {
    state.withLock { $0.remove(Subject(type: type, key: ObjectKey(namespace: namespace, name: name))) }
  }

  // MARK: KubernetesAPI

  func get(_ type: ResourceType, _ key: ObjectKey) async throws(KubernetesError) -> KubernetesObject? {
    state.withLock { $0.objects[Subject(type: type, key: key)] }
  }

  func list(
    _ type: ResourceType, namespace: String?, labelSelector: String?
  )
    async throws(KubernetesError) -> ObjectList
  {
    state.withLock { ObjectList(items: $0.all(type, labelSelector), resourceVersion: "\($0.revision)") }
  }

  func create(_ object: KubernetesObject, as type: ResourceType) async throws(KubernetesError) -> KubernetesObject {
    state.withLock { state in
      if type != .event, type != .lease { state.writes.append("create \(type.kind) \(object.name)") }
      return state.store(state.admitted(object.content, type), Subject(type: type, key: object.key))
    }
  }

  func update(_ object: KubernetesObject, as type: ResourceType) async throws(KubernetesError) -> KubernetesObject {
    let stored = state.withLock { state -> KubernetesObject? in
      let subject = Subject(type: type, key: object.key)
      guard state.objects[subject]?.resourceVersion == object.resourceVersion else { return nil }
      if type != .lease { state.writes.append("update \(type.kind) \(object.name)") }
      return state.store(object.content, subject)
    }
    guard let stored else { throw .status(APIStatus(code: 409, reason: "Conflict", message: "another version")) }
    return stored
  }

  func apply(
    _ object: KubernetesObject, as type: ResourceType, fieldManager: String
  )
    async throws(KubernetesError) -> KubernetesObject
  {
    let result = state.withLock { state -> Result<KubernetesObject, KubernetesError> in
      state.writes.append("apply \(type.kind) \(object.name)")
      let subject = Subject(type: type, key: object.key)
      let existing = state.objects[subject]
      if !object.uid.isEmpty, existing?.uid != object.uid {
        return .failure(.status(APIStatus(code: 409, reason: "Conflict", message: "the preconditions do not hold")))
      }
      return .success(state.apply(object.content, subject, manager: fieldManager))
    }
    return try result.get()
  }

  func applyStatus(
    _ object: KubernetesObject, as type: ResourceType, fieldManager: String
  )
    async throws(KubernetesError) -> KubernetesObject
  {
    let result = state.withLock { state -> Result<KubernetesObject, KubernetesError> in
      state.writes.append("apply status of \(type.kind) \(object.name)")
      let subject = Subject(type: type, key: object.key)
      guard var content = state.objects[subject]?.content else {
        return .failure(.status(APIStatus(code: 404, reason: "NotFound", message: "not found")))
      }
      if !object.resourceVersion.isEmpty, object.resourceVersion != state.objects[subject]?.resourceVersion {
        return .failure(.status(APIStatus(code: 409, reason: "Conflict", message: "another version")))
      }
      content["status"] = object.status
      return .success(state.store(content, subject))
    }
    return try result.get()
  }

  func mergePatch(
    _ type: ResourceType, _ key: ObjectKey, _ patch: JSONValue
  )
    async throws(KubernetesError) -> KubernetesObject
  {
    let stored = state.withLock { state -> KubernetesObject? in
      let subject = Subject(type: type, key: key)
      guard let object = state.objects[subject] else { return nil }
      if type == .event { return object }  // Nobody reads them here.
      state.writes.append("patch \(type.kind) \(key.name)")
      return state.store(object.content.patched(with: patch), subject)
    }
    guard let stored else { throw .status(APIStatus(code: 404, reason: "NotFound", message: "not found")) }
    return stored
  }

  func tryCreate(_ object: KubernetesObject, as type: ResourceType) async throws(KubernetesError) {
    let refusal = podRefusal.withLock { $0 }
    if type == .pod, let refusal { throw refusal }
  }

  func firstPage(
    of type: ResourceType, labelSelector: String?, limit: Int
  ) async throws(KubernetesError) -> [KubernetesObject] {
    // The operator checks the labels again, and this server knows only selectors of one pair.
    Array(all(type).prefix(limit))
  }

  func warnings(about object: KubernetesObject) async throws(KubernetesError) -> [KubernetesObject] {
    all(.event).filter {
      $0.content["type"] == "Warning" && $0.content[path: "involvedObject", "uid"]?.string == object.uid
    }
  }

  func forceDelete(pod key: ObjectKey, uid: String) async throws(KubernetesError) {
    try await delete(.pod, key, onlyIf: .uid(uid), propagation: .background)
    state.withLock { $0.writes[$0.writes.count - 1] += " by force" }
  }

  func delete(
    _ type: ResourceType, _ key: ObjectKey, onlyIf preconditions: DeletePreconditions?, propagation: DeletePropagation
  )
    async throws(KubernetesError)
  {
    let conflict = state.withLock { state in
      state.writes.append("delete \(type.kind) \(key.name)")
      let subject = Subject(type: type, key: key)
      if let preconditions, let object = state.objects[subject], !preconditions.hold(of: object) { return true }
      if type == .persistentVolumeClaim, var claim = state.objects[subject], state.isInUse(claim) {
        claim.content["metadata"]?["deletionTimestamp"] = "2024-01-01T00:00:00Z"
        state.store(claim.content, subject)
        return false
      }
      if propagation == .orphan { state.orphan(subject) }
      state.remove(subject)
      return false
    }
    if conflict { throw .status(APIStatus(code: 409, reason: "Conflict", message: "uid mismatch")) }
  }
}

extension InMemoryCluster.State {
  typealias Subject = InMemoryCluster.Subject

  func all(_ type: ResourceType, _ labelSelector: String?) -> [KubernetesObject] {
    let pair = labelSelector?.split(separator: "=").map(String.init)
    return objects.filter { $0.key.type == type }.map(\.value)
      .filter { object in
        pair.map { $0.count == 1 ? object.labels[$0[0]] != nil : object.labels[$0[0]] == $0[1] } ?? true
      }
      .sorted { $0.name < $1.name }
  }

  @discardableResult
  mutating func store(_ content: JSONValue, _ subject: Subject) -> KubernetesObject {
    let old = objects[subject]
    var object = KubernetesObject(content)
    if subject.type == .service, object.spec["clusterIP"] == nil {
      object.content["spec"]?["clusterIP"] = "10.0.0.7"  // A default of the server's.
    }
    if subject.type == .service { object.content.allocateNodePorts(for: subject.key.name) }
    if let old, old.content == object.content { return old }
    revision += 1
    object.content["metadata"]?["uid"] = .string(old?.uid ?? "uid-\(revision)")
    object.content["metadata"]?["resourceVersion"] = .string("\(revision)")
    let generation = old.map { $0.spec == object.spec ? $0.generation : $0.generation + 1 } ?? 1
    object.content["metadata"]?["generation"] = .integer(generation)
    objects[subject] = object
    tell(subject.type, old, object)
    return object
  }

  /// Its dependents lose it as their owner, and so live on.
  fileprivate mutating func orphan(_ subject: Subject) {
    guard let uid = objects[subject]?.uid else { return }
    for (other, object) in objects {
      let owners = object.metadata["ownerReferences"]?.array ?? []
      guard owners.contains(where: { $0["uid"]?.string == uid }) else { continue }
      var content = object.content
      content["metadata"]?["ownerReferences"] = .array(owners.filter { $0["uid"]?.string != uid })
      store(content, other)
    }
  }

  mutating func remove(_ subject: Subject) {
    guard let old = objects.removeValue(forKey: subject) else { return }
    applied[subject] = nil
    revision += 1
    tell(subject.type, old, nil)
  }

  mutating func apply(_ desired: JSONValue, _ subject: Subject, manager: String) -> KubernetesObject {
    var content = objects[subject]?.content ?? [:]
    if let previous = applied[subject]?[manager] { content = content.removing(previous, notIn: desired) ?? [:] }
    applied[subject, default: [:]][manager] = desired
    return store(admitted(content.merging(desired), subject.type), subject)
  }

  func admitted(_ content: JSONValue, _ type: ResourceType) -> JSONValue {
    var change = admission[type] ?? [:]
    // A list of claim templates is one value, but a rule changes fields in it.
    if let fields = change[path: "spec", "volumeClaimTemplates"]?.array?.first {
      let templates = content[path: "spec", "volumeClaimTemplates"]?.array ?? []
      change["spec"]?["volumeClaimTemplates"] = .array(templates.map { $0.merging(fields) })
    }
    return content.merging(change)
  }

  private func tell(_ type: ResourceType, _ old: KubernetesObject?, _ new: KubernetesObject?) {
    for (watched, selector, continuation) in watchers where watched == type {
      let pair = selector?.split(separator: "=").map(String.init)
      let matches = { (object: KubernetesObject?) in
        object.map { object in
          pair.map { $0.count == 1 ? object.labels[$0[0]] != nil : object.labels[$0[0]] == $0[1] } ?? true
        } ?? false
      }
      switch (matches(old), matches(new)) {
      case (false, true): continuation.yield(.added(new ?? KubernetesObject([:])))
      case (true, true): continuation.yield(.modified(new ?? KubernetesObject([:])))
      case (true, false): continuation.yield(.deleted(old ?? KubernetesObject([:])))
      case (false, false): break
      }
    }
  }
}

extension JSONValue {
  /// The field by which server-side apply tells the elements of a list apart; nil for lists that are one value.
  private static func key(of elements: [JSONValue]) -> String? {
    ["uid", "name"].first { key in !elements.isEmpty && elements.allSatisfy { $0[key]?.string != nil } }
  }

  /// Gives each port of a Service that has none a port on the nodes, the same in every run.
  mutating func allocateNodePorts(for service: String) {
    guard let type = self[path: "spec", "type"]?.string, type != "ClusterIP",
      let ports = self[path: "spec", "ports"]?.array
    else { return }
    self["spec"]?["ports"] = .array(
      ports.map { port in
        let sum = "\(service) \(port["name"]?.string ?? "")".utf8.reduce(0) { ($0 * 31 + Int64($1)) % 2767 }
        return port["nodePort"] == nil ? port.merging(["nodePort": .integer(30_000 + sum)]) : port
      })
  }

  func merging(_ other: JSONValue) -> JSONValue {
    switch (self, other) {
    case (.object(let mine), .object(let others)):
      return .object(mine.merging(others) { $0.merging($1) })
    case (.array(let mine), .array(let others)):
      guard let key = Self.key(of: mine + others) else { return other }
      var result = mine
      for element in others {
        if let index = result.firstIndex(where: { $0[key] == element[key] }) {
          result[index] = result[index].merging(element)
        } else {
          result.append(element)
        }
      }
      return .array(result)
    default: return other
    }
  }

  /// Without the fields of `previous` that `next` no longer has.
  func removing(_ previous: JSONValue, notIn next: JSONValue?) -> JSONValue? {
    switch (self, previous) {
    case (.object(var mine), .object(let previous)):
      for (key, value) in previous { mine[key] = mine[key]?.removing(value, notIn: next?[key]) }
      return mine.isEmpty && next == nil ? Self?.none : .object(mine)
    case (.array(let mine), .array(let previous)):
      guard let key = Self.key(of: mine + previous) else { return next == nil ? Self?.none : self }
      let elements = mine.compactMap { element -> JSONValue? in
        guard let before = previous.first(where: { $0[key] == element[key] }) else { return element }
        return element.removing(before, notIn: next?.array?.first { $0[key] == element[key] })
      }
      return elements.isEmpty && next == nil ? Self?.none : .array(elements)
    default: return next == nil ? Self?.none : self
    }
  }
}
