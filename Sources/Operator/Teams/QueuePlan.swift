import GroupProtocols
import KafkaProtocol
import KubernetesClient
import ProgLogClient

/// A queue as the log's leader lists it.
struct ObservedQueue: Sendable, Hashable {
  var name: String
  /// Deleted topics are left out.
  var topics: [String]
  /// Only those that are set.
  var settings: [GroupSetting: String]
  /// The reason why records are not delivered or dead letters are not written, with the remedy.
  var problem: String?

  var hasKafkasLimit: Bool { [nil, GroupSetting.deliveryLimit.defaultValue].contains(settings[.deliveryLimit]) }
  var owner: QueueOwner? { settings[.owner].flatMap { QueueOwner(text: $0) } }
}

/// The changes to make to a log's queues, and the verdict for each ProgLogQueue that names the log. It depends only on the observed state.
struct QueuePlan {
  /// Nil returns a setting to its default.
  typealias Edits = [GroupSetting: String?]

  enum Change: Sendable, Hashable {
    /// Creates the queue or adds topics to it. The edits take effect in the same entry, so they decide where it starts.
    case start(String, topics: [String], Edits)
    case configure(String, Edits)
    case provideDeadLetterTopic(String, isMissing: Bool)
    case delete(String)
  }

  enum Verdict: Sendable, Hashable {
    case refused(TeamRefusal)
    case changing(Change)
    /// The change would be made if the resource were not paused.
    case held(Change)
    case served(ObservedQueue, topicsOutsideSpec: [String])
  }

  /// All that a plan depends on.
  struct Input: OwnedObjectInput {
    var log: KubernetesObject
    var clusterID: String
    var grants: Grants
    var resources: [KubernetesObject]
    /// Both are by name.
    var queues: [String: ObservedQueue]
    var topics: [String: TopicDescription]
    var pending: [PendingDeletion] = []
    var time: Int64
    var grace = DeletionPlan.graceOfAbsence
    var listed: [String: Bool] = [:]

    /// The value of ``QueueOwner/deletingLog`` for this log.
    var logMark: String { DeletionPlan.identity(of: log, clusterID: clusterID) }
  }

  let input: Input
  /// The resource that wants each queue: of several, the one that has it, or else the oldest.
  private(set) var claims: [String: ObjectKey] = [:]
  private(set) var verdicts: [ObjectKey: Verdict] = [:]
  var deletions = DeletionPlan(.queue)

  init(_ input: Input) {
    self.input = input
    let resources = input.resources.filter { $0.log == input.log.key }.sorted(by: KubernetesObject.isOlder)
    for resource in resources {
      let name = QueueSpec.name(in: resource)
      guard input.grants.allows(name, to: resource.namespace) else { continue }
      if claims[name] == nil || input.queues[name]?.owner?.resource == resource.key { claims[name] = resource.key }
    }
    for resource in resources {
      let verdict: Verdict
      do throws(TeamRefusal) { verdict = try self.verdict(on: resource) } catch { verdict = .refused(error) }
      verdicts[resource.key] = verdict
    }
    planDeletions()
  }

  /// The operator acts as an administrator, so the servers do not keep it within the namespace's grant.
  private func grantedSpec(of resource: KubernetesObject) throws(TeamRefusal) -> QueueSpec {
    let spec: QueueSpec
    do throws(InvalidSpec) { spec = try QueueSpec(of: resource) } catch {
      throw TeamRefusal(.invalidSpec, error.description)
    }
    try input.grants.check("queue", spec.queue, for: resource.namespace)
    for topic in spec.topics { try input.grants.check(topic, for: resource.namespace) }
    if let topic = spec.deadLetterTopic { try input.grants.check(topic, for: resource.namespace) }
    // Dead letters would copy another team's records into a topic that this team can read.
    for topic in input.queues[spec.queue]?.topics ?? [] where !input.grants.allows(topic, to: resource.namespace) {
      throw TeamRefusal(
        .notGranted,
        "queue '\(spec.queue)' also has topic '\(topic)', which is not granted to namespace \(resource.namespace): remove that topic "
          + "from the queue, or declare the queue in namespace \(input.log.namespace)")
    }
    return spec
  }

  private func verdict(on resource: KubernetesObject) throws(TeamRefusal) -> Verdict {
    let spec = try grantedSpec(of: resource)
    if let other = claims[spec.queue], other != resource.key {
      throw TeamRefusal(
        .queueOwned, "ProgLogQueue \(other) is for queue '\(spec.queue)' already: delete one of the two")
    }
    var wanted = spec.settings
    wanted[.owner] = try owner(for: resource, spec).text
    func making(_ change: Change) -> Verdict { resource.isPaused ? .held(change) : .changing(change) }
    func edits(of settings: [GroupSetting]) -> Edits { Edits(uniqueKeysWithValues: settings.map { ($0, wanted[$0]) }) }
    guard let queue = input.queues[spec.queue] else {
      try checkCreation(of: spec.queue, for: resource)
      try checkTopics(spec.topics)
      if let change = provisionOfDeadLetterTopic(for: spec) { return making(change) }
      try checkDeadLetterTopic(of: spec)
      // A group can have settings before it is a queue, and the list does not show those.
      return making(.start(spec.queue, topics: spec.topics, edits(of: GroupSetting.allCases)))
    }
    try checkOwner(of: queue, for: spec, resource.key)
    // A queue of release 0.3.0 keeps its limit, and a pause by hand lasts, unless the spec says otherwise.
    if queue.hasKafkasLimit { wanted[.deliveryLimit] = spec.config[.deliveryLimit] }
    wanted[.paused] = spec.config[.paused] ?? queue.settings[.paused]
    let changed = GroupSetting.allCases.filter { queue.settings[$0] != wanted[$0] }
    // Once the queue has its dead-letter topic, a deleted one is not replaced, so it can be undeleted.
    if changed.contains(.deadLetterTopic), let change = provisionOfDeadLetterTopic(for: spec) { return making(change) }
    // A queue that works must not be blocked by a dead-letter topic that does not.
    if changed.contains(.deadLetterTopic) { try checkDeadLetterTopic(of: spec) }
    if !changed.isEmpty { return making(.configure(spec.queue, edits(of: changed))) }
    let added = spec.topics.filter { !queue.topics.contains($0) }
    try checkTopics(added)
    try checkDeadLetterTopic(of: spec)
    if !added.isEmpty { return making(.start(spec.queue, topics: added, [:])) }
    return .served(queue, topicsOutsideSpec: queue.topics.filter { !spec.topics.contains($0) })
  }

  private func owner(for resource: KubernetesObject, _ spec: QueueSpec) throws(TeamRefusal) -> QueueOwner {
    let deletes = spec.whenDeleted == .delete && !resource.isPaused
    let owner = QueueOwner(resource.key, deletingLog: deletes ? input.logMark : nil)
    guard owner.text.utf8.count <= TopicPlan.longestOwner else {
      throw TeamRefusal(.invalidSpec, "metadata.name is too long for a queue to remember: choose a shorter one")
    }
    return owner
  }

  /// A deletion by hand is not undone, and a queue that was lost in a recovery would deliver finished jobs again.
  private func checkCreation(of name: String, for resource: KubernetesObject) throws(TeamRefusal) {
    let status = QueueStatus(of: resource)
    // A recovery keeps the records under another ID. The pass that makes it still sees the offer in the log's status.
    let offered = LogStatus(of: input.log).recovery?.clusterID
    guard status.queue == name, let served = status.clusterID,
      served == input.clusterID || served == offered || input.log.abandonedClusterIDs.contains(served)
    else { return }
    let fate =
      served == input.clusterID ? "deleted" : "deleted or lost in a recovery, so a new one may repeat finished jobs"
    throw TeamRefusal(
      .queueDeleted,
      "queue '\(name)' was \(fate). To start again at \(GroupSetting.start.rawValue), delete this resource and apply it again"
    )
  }

  private func checkTopics(_ names: [String]) throws(TeamRefusal) {
    for name in names where name != TopicRule.log {
      guard let topic = input.topics[name] else {
        throw TeamRefusal(
          .topicMissing,
          "there is no topic '\(name)': create it with a ProgLogTopic, undelete it, or correct spec.topics")
      }
      // A mirror copies a queue's start only into partitions in which nobody else has started it.
      if let mirror = topic.mirror {
        throw TeamRefusal(
          .awaitingMirror, "topic '\(name)' belongs to mirror \(mirror): the queue gets it once it is promoted")
      }
    }
  }

  /// Sets up the default dead-letter topic as `logctl queues create` does, unless a resource manages it.
  private func provisionOfDeadLetterTopic(for spec: QueueSpec) -> Change? {
    guard spec.config[.deadLetterTopic] == nil, let name = spec.deadLetterTopic else { return nil }
    guard let topic = input.topics[name] else { return .provideDeadLetterTopic(name, isMissing: true) }
    let needsSetting = topic.owner == nil && topic.config?[TopicConfig.Name.takesDeadLetters] != "true"
    return needsSetting ? .provideDeadLetterTopic(name, isMissing: false) : nil
  }

  private func checkDeadLetterTopic(of spec: QueueSpec) throws(TeamRefusal) {
    guard let name = spec.deadLetterTopic else { return }
    if name == TopicRule.log {
      throw TeamRefusal(.invalidSpec, "spec.deadLetterTopic cannot be 'log': choose another topic")
    }
    if input.queues[spec.queue]?.topics.contains(name) == true {
      throw TeamRefusal(
        .invalidSpec, "spec.deadLetterTopic '\(name)' is still a topic of the queue: choose another topic")
    }
    let setting = TopicConfig.Name.takesDeadLetters
    if input.topics[name]?.config?[setting] == "true" { return }
    let problem = input.topics[name] == nil ? "does not exist" : "does not take dead letters"
    throw TeamRefusal(
      .topicMissing,
      "the dead-letter topic '\(name)' \(problem): it needs a ProgLogTopic with '\(setting): true' in spec.config")
  }

  /// A queue that somebody else made is left alone, unless the resource adopts it.
  private func checkOwner(of queue: ObservedQueue, for spec: QueueSpec, _ key: ObjectKey) throws(TeamRefusal) {
    if queue.owner?.resource == key { return }
    if let text = queue.settings[.owner], !text.isEmpty, queue.owner == nil {
      throw TeamRefusal(
        .queueOwned,
        "queue '\(queue.name)' belongs to \(text.debugDescription): choose another name, or reset its \(GroupSetting.owner.rawValue)"
      )
    }
    guard spec.adopts else {
      let maker = queue.owner.map { "ProgLogQueue \($0.resource)" } ?? "hand, by a mirror or by its first worker"
      throw TeamRefusal(
        .queueExists,
        "queue '\(queue.name)' was made by \(maker): set spec.adopt to true to manage it, with its progress")
    }
    // Without its dead-letter topic, for one, the queue would begin to drop records.
    let lost = queue.settings.filter { setting, value in
      setting != .owner && setting != .paused && !(setting == .deliveryLimit && queue.hasKafkasLimit)
        && spec.config[setting] == nil
        && value != (spec.settings[setting] ?? setting.defaultValue)
    }
    if lost.isEmpty { return }
    let list = lost.map { "\($0.rawValue)=\($1)" }.sorted().joined(separator: ", ")
    throw TeamRefusal(
      .queueExists,
      "adopting queue '\(queue.name)' would reset \(list): name these settings in the spec, to keep or to change them")
  }
}

extension QueuePlan.Change: CustomStringConvertible {
  /// A clause without its subject.
  var description: String {
    switch self {
    case .start(let queue, let topics, _): "start queue '\(queue)' on \(topics.joined(separator: ", "))"
    case .configure(let queue, let edits):
      "change queue '\(queue)': \(edits.keys.map(\.rawValue).sorted().joined(separator: ", "))"
    case .provideDeadLetterTopic(let topic, _): "set up the dead-letter topic '\(topic)'"
    case .delete(let queue): "delete queue '\(queue)'"
    }
  }
}
