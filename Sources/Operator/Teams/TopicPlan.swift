import KubernetesClient
import ProgLogAPI
import ProgLogClient

/// The changes to make to a log's topics, and the verdict for each ProgLogTopic that names the log. It depends only on
/// the observed state.
struct TopicPlan {
  enum Change: Sendable, Hashable {
    case create(TopicSpec, owner: TopicOwner)
    /// - Parameters:
    ///   - partitions: nil: as they are; the same of the retention.
    case alter(String, partitions: Int?, retention: TopicRetention?)
    case setCleanup(String, TopicCleanup)
    /// By Kafka's names.
    case setConfig(String, [String: String])
    /// A step of its own, so that `whenDeleted` takes effect even if the servers refuse the rest.
    case setOwner(String, TopicOwner)
    /// Its resource is gone and said that it goes with it.
    case delete(String, id: String)
  }

  /// The topics that a log has, or the reason why they are unknown.
  enum Topics: Sendable, Hashable {
    case unknown(TeamRefusal)
    case known([TopicDescription], clusterID: String)
  }

  /// The result that is reported to one ProgLogTopic.
  enum Verdict: Sendable, Hashable {
    case refused(TeamRefusal)
    case changing(Change)
    /// The resource is paused, or the change would be made.
    case held(Change)
    case served(TopicDescription, configWithoutEffect: [String], configOutsideSpec: [String])
  }

  /// All that a plan depends on.
  struct Input: OwnedObjectInput {
    var log: KubernetesObject
    var grants: [ProgLogSpec.Grant]
    var resources: [KubernetesObject]
    var topics: Topics
    /// The topics that can still be undeleted.
    var deleted: [DeletedTopic] = []
    /// ``TopicPlan/seenDeleted`` of the last plan.
    var seenDeleted: Set<String> = []
    /// The log's ProgLogMirrors.
    var mirrors: [KubernetesObject] = []
    var pending: [PendingDeletion] = []
    var time: Int64
    var grace = DeletionPlan.graceOfAbsence
    var listed: [String: Bool] = [:]
  }

  /// The verdicts for the resources that name the log.
  private(set) var verdicts: [ObjectKey: Verdict] = [:]
  /// The resources whose status describes a topic that no longer exists.
  private(set) var losses: Set<ObjectKey> = []
  var deletions = DeletionPlan(.topic)
  /// The IDs of topics that were seen deleted, for as long as one could come back with its mark for deletion.
  var seenDeleted: Set<String> = []
  /// A new value of `status.topicOwnersCheckedFor`.
  var checkedFor: String?
  /// A new value of `status.uncheckedTopicIDs`.
  var uncheckedIDs: Set<String>?

  init(_ input: Input) {
    let grants = Grants(input.grants, of: Identity(input.log))
    let requests = input.resources.filter { $0.log == input.log.key }.sorted(by: KubernetesObject.isOlder)
      .map { Request($0, grants) }
    switch input.topics {
    case .unknown(let refusal):
      for request in requests { verdicts[request.key] = .refused(refusal) }
      seenDeleted = input.seenDeleted
      let names = Dictionary(requests.map { ($0.key, try? $0.spec.get().topic) }) { one, _ in one }
      deletions.carryOver(input.pending, names: names.compactMapValues { $0 })
    case .known(let list, let clusterID):
      let topics = Dictionary(list.map { ($0.name, $0) }) { one, _ in one }
      let claims = Self.claims(requests, topics)
      let present = Set(requests.map(\.key))
      let mirrors = input.mirrors.map(MirrorSelection.init)
      for request in requests {
        let verdict: Verdict
        do throws(TeamRefusal) {
          verdict = try Self.verdict(on: request, topics, claims, present: present, mirrors, input)
        } catch { verdict = .refused(error) }
        verdicts[request.key] = verdict
        if Self.hasLostTopic(request, topics, input) { losses.insert(request.key) }
        // A cache may still show a resource that was deleted before this log was restored.
        if case .changing(.setOwner(_, let owner)) = verdict, owner.whenDeleted == .delete {
          deletions.requireListing(of: [request.key.namespace], input)
        }
      }
      planDeletions(list, clusterID: clusterID, requests, claims: claims, grants, input)
    }
  }

  /// The changes that resources ask for.
  var changes: [Change] {
    verdicts.sorted { "\($0.key)" < "\($1.key)" }.compactMap { _, verdict in
      if case .changing(let change) = verdict { change } else { nil }
    }
  }

  /// One ProgLogTopic, read once.
  struct Request {
    let resource: KubernetesObject
    let spec: Result<TopicSpec, TeamRefusal>

    var key: ObjectKey { resource.key }

    init(_ resource: KubernetesObject, _ grants: Grants) {
      self.resource = resource
      spec = Result { () throws(TeamRefusal) in
        let spec: TopicSpec
        do throws(InvalidSpec) { spec = try TopicSpec(of: resource) } catch {
          throw TeamRefusal(.invalidSpec, error.description)
        }
        try grants.check(spec.topic, for: resource.namespace)
        guard spec.topic != TopicRule.log else {
          throw TeamRefusal(
            .reserved, "every log has topic 'log', whose settings are the ProgLog's: choose another name")
        }
        return spec
      }
    }
  }

  /// Whether the topic that the resource served in this log is gone. A missing topic is about to be created, and counts when it has its new
  /// ID, unless the resource is paused.
  private static func hasLostTopic(_ request: Request, _ topics: [String: TopicDescription], _ input: Input) -> Bool {
    let resource = request.resource
    let status = TopicStatus(of: resource)
    guard let name = try? request.spec.get().topic, let served = status.id,
      TeamStatus.describes(topic: name, resource)
    else { return false }
    guard let id = topics[name]?.id else { return resource.isPaused && !input.deleted.contains { $0.id == served } }
    // A restore may bring the lost topic back.
    return id != served && id != status.lastLoss?.id
  }

  /// Which resource each topic is wanted by: of several, the one that has it, else the oldest.
  private static func claims(_ requests: [Request], _ topics: [String: TopicDescription]) -> [String: ObjectKey] {
    var claims: [String: ObjectKey] = [:]
    for request in requests {
      guard let name = try? request.spec.get().topic else { continue }
      let owner = topics[name]?.owner.flatMap(TopicOwner.init)
      if claims[name] == nil || owner?.resource == request.key { claims[name] = request.key }
    }
    return claims
  }

  private static func verdict(
    on request: Request, _ topics: [String: TopicDescription], _ claims: [String: ObjectKey], present: Set<ObjectKey>,
    _ mirrors: [MirrorSelection], _ input: Input
  ) throws(TeamRefusal) -> Verdict {
    let spec = try request.spec.get()
    if let other = claims[spec.topic], other != request.key {
      throw TeamRefusal(
        .topicOwned, "ProgLogTopic \(other) is for topic '\(spec.topic)' already: delete one of the two")
    }
    let owner = TopicOwner(request.key, whenDeleted: spec.whenDeleted)
    guard owner.text.utf8.count <= longestOwner else {
      throw TeamRefusal(
        .invalidSpec, "metadata.name is too long for a topic to remember: choose one with fewer characters")
    }
    let isPaused = request.resource.isPaused
    func making(_ change: Change) -> Verdict { isPaused ? .held(change) : .changing(change) }
    guard let topic = topics[spec.topic] else {
      try checkCreation(of: spec.topic, for: request.resource, mirrors, input)
      return making(.create(spec, owner: owner))
    }
    if let mirror = topic.mirror {
      let next = spec.adopts ? "it is adopted once" : "set spec.adopt to true to manage it once"
      throw TeamRefusal(.awaitingMirror, "topic '\(spec.topic)' belongs to mirror \(mirror): \(next) it is promoted")
    }
    try checkOwner(of: topic, for: spec, owner, present: present)
    let marked = topic.owner.flatMap(TopicOwner.init)
    // A spec that does not describe the topic may be meant for another, so it does not get to change this one's retention.
    if marked?.resource != owner.resource { try checkPartitions(of: topic, for: spec, otherwise: "") }
    // The topic of a paused resource is marked `Retain`, whatever the spec says.
    if isPaused ? marked?.resource != owner.resource : marked != owner { return making(.setOwner(spec.topic, owner)) }
    if let change = change(of: topic, for: spec) { return making(change) }
    try checkPartitions(of: topic, for: spec, otherwise: "; the rest of the spec is in force")
    return .served(
      topic, configWithoutEffect: spec.configWithoutEffect(on: topic),
      configOutsideSpec: spec.configOutsideSpec(of: topic))
  }

  /// The next change of a topic's settings; nil if all that can be changed is as the spec asks.
  private static func change(of topic: TopicDescription, for spec: TopicSpec) -> Change? {
    let partitions = spec.partitions > topic.partitions.count ? spec.partitions : nil
    let retention = spec.retention == topic.retention ? nil : spec.retention
    let cleanup = spec.cleanup(from: topic.cleanup)
    let isRestDone = partitions == nil && retention == nil
    // When two steps are needed, the one that keeps more records comes first.
    if cleanup != topic.cleanup, isRestDone || cleanup.policy == .compact { return .setCleanup(spec.topic, cleanup) }
    guard isRestDone else { return .alter(spec.topic, partitions: partitions, retention: retention) }
    let config = topic.config.map { present in spec.config.filter { present[$0.key] != $0.value } } ?? [:]
    return config.isEmpty ? nil : .setConfig(spec.topic, config)
  }

  private static func checkPartitions(
    of topic: TopicDescription, for spec: TopicSpec, otherwise rest: String
  ) throws(TeamRefusal) {
    let count = topic.partitions.count
    guard spec.partitions < count else { return }
    throw TeamRefusal(
      .fewerPartitions,
      "topic '\(spec.topic)' has \(count) partitions, and spec.partitions is \(spec.partitions): partitions cannot be removed, so "
        + "set it to \(count)\(rest)")
  }

  /// An empty topic must not take the name of one that can come back, or that a mirror is about to bring.
  private static func checkCreation(
    of name: String, for resource: KubernetesObject, _ mirrors: [MirrorSelection], _ input: Input
  ) throws(TeamRefusal) {
    if TeamStatus.describes(topic: name, resource),
      let topic = input.deleted.first(where: { $0.id == TopicStatus(of: resource).id })
    {
      let (time, id) = (OperatorClock { topic.deletedMilliseconds / 1000 }.text(), "\(topic.name) --id \(topic.id)")
      throw TeamRefusal(
        .topicDeleted,
        "topic '\(name)' was deleted by other means at \(time), and can be restored for up to a day: run 'logctl topics undelete "
          + "\(id)\(topic.name == name ? "" : " --as \(name)")'. After that time, or after 'logctl topics delete \(id) --purge', an "
          + "empty one is created")
    }
    if let mirror = mirrors.first(where: { $0.mayYetCreate(name) })?.mirror {
      throw TeamRefusal(
        .awaitingMirror,
        "ProgLogMirror \(mirror.name) selects topic '\(name)': it is created once that mirror is Ready and has not found it at its source"
      )
    }
    if mayPrecedeMirror(resource, at: input.time) {
      throw TeamRefusal(
        .awaitingMirror, "topic '\(name)' is created in a few seconds, unless a ProgLogMirror selects it by then")
    }
  }

  /// The time in seconds that kubectl may take between two resources of one file.
  static let mirrorWait: Int64 = 5

  /// Whether a resource expects an existing topic, and is so new that the mirror which brings it may still be being applied.
  static func mayPrecedeMirror(_ resource: KubernetesObject, at time: Int64) -> Bool {
    guard resource.spec["adopt"] == true, let created = resource.creationTime.flatMap(OperatorClock.seconds(of:))
    else { return false }
    // The API server's clock may be ahead.
    return abs(time - created) < mirrorWait
  }

  /// As many bytes as the servers keep.
  static let longestOwner = 255

  /// A topic that somebody else made is left alone, unless the resource explicitly adopts it.
  private static func checkOwner(
    of topic: TopicDescription, for spec: TopicSpec, _ owner: TopicOwner, present: Set<ObjectKey>
  ) throws(TeamRefusal) {
    guard let text = topic.owner else {
      if spec.adopts { return }
      throw TeamRefusal(
        .topicExists,
        "topic '\(topic.name)' exists and was not made by this resource: set spec.adopt to true to manage it, records and all"
      )
    }
    guard let other = TopicOwner(text) else {
      throw TeamRefusal(.topicOwned, "topic '\(topic.name)' belongs to somebody else: \(text)")
    }
    if other.resource == owner.resource { return }
    guard spec.adopts, !present.contains(other.resource) else {
      let what = present.contains(other.resource) ? "" : ", which is gone: set spec.adopt to true to take it over"
      throw TeamRefusal(.topicOwned, "topic '\(topic.name)' belongs to ProgLogTopic \(other.resource)\(what)")
    }
  }
}
