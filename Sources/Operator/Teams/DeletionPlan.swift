import KubernetesClient

/// A topic or a queue whose owner says `whenDeleted: Delete`.
struct MarkedObject: Sendable, Hashable {
  var name: String
  /// An announcement applies only to the object with the same ID.
  var id: String
  /// The resource that the mark names.
  var owner: ObjectKey
  /// The resource that wants the object now.
  var claim: ObjectKey?
  /// Whether the plan replaces the mark on behalf of `claim`.
  var getsNewMark = false
  /// Whether the owner still wants the object, with this mark.
  var isInUse = false
  /// Further names that the owner's namespace must have a grant for.
  var relatedNames: [String] = []
  /// A reason to keep the object that only its kind knows, as a clause.
  var objection: String?
}

/// An object whose resource is gone, and the time at which it will be deleted.
struct PendingDeletion: Sendable, Hashable {
  var name: String
  var id: String
  var resource: ObjectKey
  /// The time is in seconds since 1970.
  var time: Int64
}

/// The rule for deleting topics and queues with their resources.
///
/// A deletion is announced when the API server itself says that no resource uses the object. It is carried out after a grace period, if
/// the API server still says so. Any reason to keep the object removes its mark.
struct DeletionPlan {
  /// The end of a mark.
  enum Settlement: Sendable, Hashable {
    case keep(MarkedObject, because: String)
    case delete(MarkedObject)
  }

  /// The grace period, in seconds. It lets whoever restores a backup, or has deleted the resource definition by mistake, apply the
  /// resource again.
  static let graceOfAbsence: Int64 = 600
  /// Each deletion takes up to 1.5 KiB of the ProgLog's status. Further ones of the kind are announced when these are done.
  static let mostPending = 200

  let kind: OwnedKind
  private(set) var settlements: [Settlement] = []
  /// The deletions to announce, including those that are carried out now.
  private(set) var pending: [PendingDeletion] = []
  /// The announced deletions whose object a resource names again.
  private(set) var calledOff: [PendingDeletion] = []
  /// The IDs of the objects that keep their mark because their owner uses them.
  private(set) var inUse: Set<String> = []
  /// The namespaces that must be listed, because a cache is not enough to decide. The plan may be carried out when there are none.
  private(set) var unconfirmed: Set<String> = []

  init(_ kind: OwnedKind) { self.kind = kind }

  var deletesObjects: Bool { settlements.contains { if case .delete = $0 { true } else { false } } }

  /// Returns the time until the next deletion is due.
  func delay(after time: Int64) -> Duration? {
    pending.map { $0.time - time }.filter { $0 > 0 }.min().map { .seconds($0) }
  }

  /// Identifies the log that a mark is meant for. The value changes with the ProgLog object and with its cluster, so one that was
  /// restored from a backup does not match.
  static func identity(of log: KubernetesObject, clusterID: String) -> String { "\(log.uid)/\(clusterID)" }

  /// Returns whether the ProgLog that the API server has is the one that a plan was made for, in all that decides a deletion.
  static func isCurrent(_ log: KubernetesObject, among present: [KubernetesObject]) -> Bool {
    present.contains {
      $0.uid == log.uid && $0.generation == log.generation && $0.annotations == log.annotations && !$0.isBeingDeleted
    }
  }

  /// Asks for the namespaces to be listed, and returns whether all of them have been.
  @discardableResult
  mutating func requireListing(of namespaces: Set<String>, _ input: some OwnedObjectInput) -> Bool {
    let missing = namespaces.filter { input.listed[$0] == nil }
    unconfirmed.formUnion(missing)
    return missing.isEmpty
  }

  mutating func decide(on objects: [MarkedObject], _ grants: Grants, _ input: some OwnedObjectInput) {
    let resources = Dictionary(input.resources.map { ($0.key, $0) }) { one, _ in one }
    let announced = Dictionary(input.pending.map { ($0.id, $0) }) { one, _ in one }
    var space = Self.mostPending - announced.count
    for object in objects {
      let deletion = announced[object.id]
      if object.getsNewMark {
        if let deletion { calledOff.append(deletion) }
      } else if let why = whySpecsKeep(object, resources[object.owner], grants, in: input.log.key) {
        settlements.append(.keep(object, because: why))
      } else if object.isInUse {
        inUse.insert(object.id)
        if let deletion { calledOff.append(deletion) }
      } else if let why = whyKept(abandoned: object, input) {
        settlements.append(.keep(object, because: why))
      } else if let deletion {
        pending.append(deletion)
        // Any namespace that may name the object may have a resource for it by now.
        if input.time >= deletion.time, requireListing(of: grants.namespaces(allowed: object.name), input) {
          settlements.append(.delete(object))
        }
      } else if space > 0, requireListing(of: [object.owner.namespace], input) {
        space -= 1
        pending.append(
          PendingDeletion(name: object.name, id: object.id, resource: object.owner, time: input.time + input.grace))
      }
    }
  }

  /// Lets announced deletions wait while the log's objects are unknown. A resource that is back still calls its deletion off.
  /// - Parameter names: the name of the object that each resource wants.
  mutating func carryOver(_ announced: [PendingDeletion], names: [ObjectKey: String]) {
    calledOff = announced.filter { names[$0.resource] == $0.name }
    pending = announced.filter { names[$0.resource] != $0.name }
  }

  /// Says in a clause why the present specs no longer ask for an object to be deleted with its resource.
  /// - Parameter resource: the owner, if it exists. Its spec need not be valid.
  private func whySpecsKeep(
    _ object: MarkedObject, _ resource: KubernetesObject?, _ grants: Grants, in log: ObjectKey
  ) -> String? {
    let namespace = object.owner.namespace
    if !grants.allows(object.name, to: namespace) { return "spec.grants does not grant it to namespace \(namespace)" }
    if let name = object.relatedNames.first(where: { !grants.allows($0, to: namespace) }) {
      return "spec.grants does not grant '\(name)' to namespace \(namespace)"
    }
    if let claim = object.claim, claim != object.owner { return "\(kind.resourceType.kind) \(claim) names it" }
    guard let resource else { return nil }
    let owner = "\(kind.resourceType.kind) \(object.owner)"
    if resource.log != log { return "\(owner) names another log" }
    if resource.isPaused { return "\(owner) has the annotation \(Names.pausedAnnotation)" }
    let asksForDeletion = resource.spec["whenDeleted"]?.string == ProgLogSpec.Retention.delete.rawValue
    return asksForDeletion ? nil : "\(owner) says whenDeleted: Retain"
  }

  /// Says in a clause why an object stays although its owner no longer uses it.
  private func whyKept(abandoned object: MarkedObject, _ input: some OwnedObjectInput) -> String? {
    if let objection = object.objection { return objection }
    let names = (input.log.annotations[kind.keepAnnotation] ?? "").split { $0 == "," || $0.isWhitespace }
    if names.contains(where: { $0 == object.name }) { return "the annotation \(kind.keepAnnotation) names it" }
    guard input.listed[object.owner.namespace] == false else { return nil }
    return "the operator may not list \(kind.resourceType.kind)s in namespace \(object.owner.namespace)"
  }
}
