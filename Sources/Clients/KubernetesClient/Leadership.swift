import Synchronization

/// Whether this process leads, for those who act on it. To be asked before each act and not once: time goes on while a
/// process is paused.
package final class Leadership: Sendable {
  private enum State {
    case standby
    case leading(until: ContinuousClock.Instant)
    case unconditional
  }

  private let state: Mutex<State>
  private let acquired = Signal()

  package init() { state = Mutex(.standby) }

  private init(_ initial: State) {
    state = Mutex(initial)
    acquired.fire()
  }

  /// The leadership of a process that is known to be the only one.
  package static var unconditional: Leadership { Leadership(.unconditional) }

  package var isHeld: Bool { isHeld(at: .now) }

  func isHeld(at now: ContinuousClock.Instant) -> Bool {
    switch state.withLock({ $0 }) {
    case .standby: false
    case .leading(let deadline): now < deadline
    case .unconditional: true
    }
  }

  /// Returns when this process leads for the first time.
  package func waitUntilHeld() async throws(CancellationError) {
    await acquired.wait()
    if !acquired.hasFired { throw CancellationError() }
  }

  /// - Parameter deadline: nil: we do not lead.
  func set(until deadline: ContinuousClock.Instant?) {
    state.withLock { $0 = deadline.map { .leading(until: $0) } ?? .standby }
    if deadline != nil { acquired.fire() }
  }
}

/// Why a process that led must end.
package enum LeaseLost: Error, Sendable, Hashable, CustomStringConvertible {
  /// Nobody may have it yet, but soon somebody will; with what the last attempt failed of.
  case notRenewed(KubernetesError?)
  case taken(by: String)

  package var description: String {
    switch self {
    case .notRenewed(let error?): "the lease could not be renewed in time: \(error)"
    case .notRenewed(nil): "the lease was not renewed in time: this process was paused"
    case .taken(by: ""): "somebody else released the lease"
    case .taken(let holder): "the lease is now held by \(holder)"
    }
  }
}

/// The API server for those who may write only while this process leads.
///
/// Each write asks the clock first. A process that was stopped for a minute and wakes up in the middle of its work,
/// before it has noticed that its lease is gone, is refused here rather than by chance. What remains is the way of one
/// request to the server: `renewDeadline` ends 5 s before another may lead.
package struct LeaderAPI: KubernetesAPI {
  private let api: any KubernetesAPI
  private let leadership: Leadership

  package init(_ api: any KubernetesAPI, leadership: Leadership) {
    self.api = api
    self.leadership = leadership
  }

  private func requireLeadership() throws(KubernetesError) {
    guard leadership.isHeld else { throw .notLeader }
  }

  package func get(_ type: ResourceType, _ key: ObjectKey) async throws(KubernetesError) -> KubernetesObject? {
    try await api.get(type, key)
  }

  package func list(
    _ type: ResourceType, namespace: String?, labelSelector: String?
  ) async throws(KubernetesError) -> ObjectList {
    try await api.list(type, namespace: namespace, labelSelector: labelSelector)
  }

  package func create(
    _ object: KubernetesObject, as type: ResourceType
  ) async throws(KubernetesError) -> KubernetesObject {
    try requireLeadership()
    return try await api.create(object, as: type)
  }

  package func tryCreate(_ object: KubernetesObject, as type: ResourceType) async throws(KubernetesError) {
    try await api.tryCreate(object, as: type)
  }

  package func update(
    _ object: KubernetesObject, as type: ResourceType
  ) async throws(KubernetesError) -> KubernetesObject {
    try requireLeadership()
    return try await api.update(object, as: type)
  }

  package func apply(
    _ object: KubernetesObject, as type: ResourceType, fieldManager: String
  ) async throws(KubernetesError) -> KubernetesObject {
    try requireLeadership()
    return try await api.apply(object, as: type, fieldManager: fieldManager)
  }

  package func applyStatus(
    _ object: KubernetesObject, as type: ResourceType, fieldManager: String
  ) async throws(KubernetesError) -> KubernetesObject {
    try requireLeadership()
    return try await api.applyStatus(object, as: type, fieldManager: fieldManager)
  }

  package func mergePatch(
    _ type: ResourceType, _ key: ObjectKey, _ patch: JSONValue
  ) async throws(KubernetesError) -> KubernetesObject {
    try requireLeadership()
    return try await api.mergePatch(type, key, patch)
  }

  package func firstPage(
    of type: ResourceType, labelSelector: String?, limit: Int
  ) async throws(KubernetesError) -> [KubernetesObject] {
    try await api.firstPage(of: type, labelSelector: labelSelector, limit: limit)
  }

  package func warnings(about object: KubernetesObject) async throws(KubernetesError) -> [KubernetesObject] {
    try await api.warnings(about: object)
  }

  package func forceDelete(pod key: ObjectKey, uid: String) async throws(KubernetesError) {
    try requireLeadership()
    try await api.forceDelete(pod: key, uid: uid)
  }

  package func delete(
    _ type: ResourceType, _ key: ObjectKey, onlyIf preconditions: DeletePreconditions?, propagation: DeletePropagation
  ) async throws(KubernetesError) {
    try requireLeadership()
    try await api.delete(type, key, onlyIf: preconditions, propagation: propagation)
  }
}
