import KubernetesClient
import ProgLogClient
import TestSupport

@testable import Operator

/// The topics of a trace's log. Teams draw from a generator of their own, so a seed has the same trouble with servers with or without them.
struct TraceTeams {
  struct Topic {
    var id: String
    var owner: String?
    var partitions = 1
    var retention = TopicRetention()
    /// Whether a mirror is copying it.
    var isClosed = false
  }

  struct Deleted {
    var name: String
    var topic: Topic
    var isByOperator: Bool
  }

  /// A rare way in which a marked topic is undeleted although the operator's process has never seen it deleted.
  enum UnseenReturn {
    /// The topic was among the deleted ones when an earlier process checked the marks of a restored log.
    case afterCheckOfRestoredMarks
    /// The topic has come back under another name while its deletion was pending.
    case renamedWhilePending
  }

  /// Instead of ten minutes, so that several deletions fit into a trace. In seconds.
  static let grace: Int64 = 8
  static let grant: JSONValue = ["namespace": "shop", "prefix": "shop."]
  static let names = ["shop.a", "shop.b", "shop.c"]
  static let mirrored = "shop.c"
  /// Resource keys of a team that may have a grant, of one that never has, and of the log's own namespace.
  static let keys = [("shop", "a"), ("shop", "b"), ("shop", "c"), ("other", "a"), ("default", "b")].map {
    ObjectKey(namespace: $0, name: $1)
  }

  var random: SeededGenerator
  /// By name.
  var topics: [String: Topic] = [:]
  /// Those that can be undeleted, the newest last.
  var deleted: [Deleted] = []
  /// The ProgLogMirror, whose source has the topic `mirrored`.
  var mirror: KubernetesObject?
  /// The earlier states in the archive.
  var backups: [[String: Topic]] = []
  /// The ID of the cluster that the last restore began.
  var restoredClusterID: String?
  /// The IDs of topics that a resource which names this very log has asked to have deleted with it.
  var claimed: Set<String> = []
  /// The situations in which the operator has kept a topic for that reason alone.
  var unseenReturns: Set<UnseenReturn> = []

  mutating func chance(_ percent: Int) -> Bool { Int.random(in: 0..<100, using: &random) < percent }

  mutating func pick<Value>(_ values: [Value]) -> Value { values[Int.random(in: values.indices, using: &random)] }

  mutating func delete(_ name: String, byOperator: Bool) {
    if let topic = topics.removeValue(forKey: name) {
      deleted.append(Deleted(name: name, topic: topic, isByOperator: byOperator))
    }
  }

  /// Whether the mirror's copier has yet to look at its source.
  var isMirrorStarting: Bool { mirror.map { $0.condition("Ready") == nil } ?? false }

  /// The ProgLog as its topics see it. A restore gives it another UID and leaves the model's servers running, to stand for the new log's.
  static func log(_ resource: KubernetesObject) -> KubernetesObject {
    var resource = resource
    if let uid = resource.metadata["restoredUID"] { resource.content["metadata"]?["uid"] = uid }
    return resource
  }
}

// MARK: - What people do

extension TraceWorld {
  private enum Operation: CaseIterable {
    case apply, applyToRetain, delete, deleteAnother, move, pause, rename, grant, keep, deleteByHand, restore, user
    case undelete, undeleteAs, purge, addPartition, setRetention, mirror
  }

  mutating func addTeams(seed: UInt64) {
    var teams = TraceTeams(random: SeededGenerator(seed: ~seed))
    for type in TraceOperator.teamTypes { objects[type] = [:] }
    edit(.progLog, Self.name) { $0["spec"]?["grants"] = [TraceTeams.grant] }
    for key in TraceTeams.keys where teams.chance(70) { applyTopic(key, whenDeleted: "Delete") }
    self.teams = teams
  }

  /// One second of the troubled time.
  mutating func runTeams() {
    guard var teams else { return }
    if time % 5 == 0, !teams.topics.isEmpty { teams.backups.append(teams.topics) }
    if teams.chance(45) { perform(teams.pick(Operation.allCases), &teams) }
    self.teams = teams
    noteClaims()
  }

  private mutating func perform(_ operation: Operation, _ teams: inout TraceTeams) {
    let (key, name) = (teams.pick(TraceTeams.keys), teams.pick(TraceTeams.names))
    tell("teams: \(operation) \(key) \(name)")
    switch operation {
    case .apply: applyTopic(key, whenDeleted: "Delete")
    case .applyToRetain: applyTopic(key, whenDeleted: "Retain")
    case .delete, .deleteAnother: remove(.progLogTopic, "\(key)")
    case .move: edit(.progLogTopic, "\(key)") { $0["spec"]?["log"]?["name"] = "another" }
    case .pause: edit(.progLogTopic, "\(key)") { $0["metadata"]?["annotations"] = [Names.pausedAnnotation: "true"] }
    case .rename: edit(.progLogTopic, "\(key)") { $0["spec"]?["topic"] = .string(name) }
    case .grant:
      let grants: JSONValue = teams.chance(70) ? [TraceTeams.grant] : []
      edit(.progLog, Self.name) { $0["spec"]?["grants"] = grants }
    case .keep:
      let annotations = (progLog.metadata["annotations"] ?? [:]).setting(Names.keepTopicsAnnotation, .string(name))
      edit(.progLog, Self.name) { $0["metadata"]?["annotations"] = annotations }
    case .deleteByHand: teams.delete(name, byOperator: false)
    case .undelete, .undeleteAs:
      guard let last = teams.deleted.last, case let name = operation == .undelete ? last.name : name,
        teams.topics[name] == nil
      else { return }
      teams.topics[name] = teams.deleted.removeLast().topic
      // Its resource has had what it asked for.
      if last.isByOperator { teams.claimed.remove(last.topic.id) }
    case .purge: teams.deleted = []
    case .addPartition: teams.topics[name]?.partitions += 1
    case .setRetention: teams.topics[name]?.retention.age = .seconds(60)
    case .mirror: advanceMirror(&teams)
    case .restore:
      guard !teams.backups.isEmpty else { return }
      (teams.topics, teams.claimed) = (teams.pick(teams.backups), [])
      teams.deleted = []
      queues?.restore()
      teams.restoredClusterID = "restored at \(time)"
      // The status stays, as with a backup of Kubernetes that includes it.
      let uid = JSONValue.string("uid of the restore at \(time)")
      edit(.progLog, Self.name) { $0["metadata"]?["restoredUID"] = uid }
    case .user:
      guard self[.progLogUser, "\(key)"] == nil else { return remove(.progLogUser, "\(key)") }
      put(.progLogUser, "\(key)", ["spec": ["log": Self.reference, "rules": [["topics": [.string(name)]]]]])
    }
  }

  /// A mirror is applied, begins to copy, and is promoted and deleted.
  private func advanceMirror(_ teams: inout TraceTeams) {
    if teams.mirror == nil {
      let spec: JSONValue = [
        "log": ["name": "log"], "source": ["bootstrapServers": ["kafka:9092"]], "topics": .string(TraceTeams.mirrored),
      ]
      teams.mirror = KubernetesObject(["metadata": ["name": "old", "generation": 1], "spec": spec])
    } else if teams.isMirrorStarting {
      teams.topics[TraceTeams.mirrored] =
        teams.topics[TraceTeams.mirrored] ?? TraceTeams.Topic(id: "copy of \(time)", isClosed: true)
      teams.mirror?.content["status"] = [
        "observedGeneration": 1, "conditions": [["type": "Ready", "reason": "Copying"]],
      ]
    } else {
      for name in teams.topics.keys { teams.topics[name]?.isClosed = false }
      teams.mirror = nil
    }
  }

  static let reference: JSONValue = ["name": .string(name), "namespace": .string(identity.namespace)]

  private mutating func applyTopic(_ key: ObjectKey, whenDeleted: JSONValue) {
    let spec: JSONValue = [
      "log": Self.reference, "topic": .string("shop.\(key.name)"), "whenDeleted": whenDeleted, "adopt": true,
    ]
    put(.progLogTopic, "\(key)", ["spec": spec])
  }
}

// MARK: - What the operator does

/// The checks read the true objects, and share no code with the plan.
extension TraceWorld {
  func resources(of kind: OwnedKind) -> [KubernetesObject] { Array((objects[kind.resourceType] ?? [:]).values) }

  func isGranted(_ namespace: String) -> Bool {
    namespace == Self.identity.namespace || namespace == "shop" && progLog.spec["grants"] == [TraceTeams.grant]
  }

  func names(_ kind: OwnedKind, _ name: String, _ resource: KubernetesObject) -> Bool {
    resource.log == Self.identity && resource.spec[kind.rawValue]?.string == name
  }

  func asksForDeletion(_ resource: KubernetesObject) -> Bool {
    resource.log == Self.identity && resource.spec["whenDeleted"] == "Delete" && !resource.isPaused
  }

  private mutating func noteClaims() {
    for resource in resources(of: .topic) where asksForDeletion(resource) {
      guard let id = teams?.topics[resource.spec["topic"]?.string ?? ""]?.id else { continue }
      teams?.claimed.insert(id)
    }
  }

  mutating func carryOut(_ change: TopicPlan.Change) {
    tell("\(change)")
    switch change {
    case .create(let spec, let owner):
      guard teams?.topics[spec.topic] == nil else { return }
      if spec.topic == TraceTeams.mirrored, teams?.isMirrorStarting == true {
        violate("the topic of a mirror is created")
      }
      let id = "\(spec.topic) of \(time)"
      teams?.topics[spec.topic] = TraceTeams.Topic(id: id, owner: owner.text)
      // It is this log's own, even if the resource has gone since the cache showed it.
      if owner.whenDeleted == .delete { teams?.claimed.insert(id) }
    case .setOwner(let name, let owner):
      if teams?.topics[name]?.isClosed == true { violate("a topic that is being copied is changed") }
      teams?.topics[name]?.owner = owner.text
    case .alter(let name, nil, let retention?): teams?.topics[name]?.retention = retention
    case .alter, .setCleanup, .setConfig: violate("no spec asks to \(change)")
    case .delete(let name, let id):
      guard teams?.topics[name]?.id == id else { return }
      if let objection = objection(toDeleting: name, id: id) {
        violate("topic \(name) is deleted, but \(objection)")
      }
      teams?.delete(name, byOperator: true)
    }
    noteClaims()
  }

  private func objection(toDeleting topic: String, id: String) -> String? {
    guard let owner = teams?.topics[topic]?.owner.flatMap(TopicOwner.init), teams?.claimed.contains(id) == true else {
      return "no resource has asked this log for it"
    }
    return objection(toDeleting: .topic, topic, of: owner.resource)
  }

  /// Checks the conditions that the deletions of topics and of queues share.
  func objection(toDeleting kind: OwnedKind, _ name: String, of owner: ObjectKey) -> String? {
    if let other = resources(of: kind).first(where: { names(kind, name, $0) && isGranted($0.namespace) }) {
      return "\(other.key) names it"
    }
    if let resource = self[kind.resourceType, "\(owner)"], !asksForDeletion(resource) { return "\(owner) keeps it" }
    if !isGranted(owner.namespace) { return "\(owner) has no grant" }
    if progLog.isPaused || progLog.annotations["proglog.io/keep-\(kind)s"] == name { return "the ProgLog keeps it" }
    let entry = progLog.status[kind.pendingField]?.array?.first { $0[kind.rawValue]?.string == name }
    let announced = entry?["time"]?.string.flatMap(OperatorClock.seconds(of:))
    return announced.map { $0 <= time } == true ? nil : "the status did not announce it for now"
  }

  /// Returns the work still undone for teams once the operator has nothing more to do.
  /// - Parameter users: those that it lets in.
  func unfinishedForTeams(users: Set<ObjectKey>) -> [String] {
    var problems: [String] = []
    for (name, topic) in teams?.topics ?? [:] {
      guard let owner = topic.owner.flatMap(TopicOwner.init) else { continue }
      let resource = self[.progLogTopic, "\(owner.resource)"]
      if let resource, names(.topic, name, resource), isGranted(resource.namespace), !resource.isPaused,
        topic.retention != TopicRetention()
      {
        problems.append("topic \(name) keeps a retention that was set by hand")
      }
      if owner.whenDeleted == .delete, resource.map({ names(.topic, name, $0) && asksForDeletion($0) }) != true {
        problems.append("topic \(name) is neither deleted nor kept")
      }
    }
    for name in TraceTeams.names where teams?.topics[name] == nil {
      let wanting = resources(of: .topic).filter { names(.topic, name, $0) && isGranted($0.namespace) }
      if name == TraceTeams.mirrored, teams?.isMirrorStarting == true { continue }
      if !wanting.isEmpty, !wanting.contains(where: \.isPaused) { problems.append("topic \(name) is missing") }
    }
    let granted = Set((objects[.progLogUser] ?? [:]).values.filter { isGranted($0.namespace) }.map(\.key))
    if users != granted { problems.append("users \(users) are let in, and \(granted) have a grant") }
    return problems
  }
}
