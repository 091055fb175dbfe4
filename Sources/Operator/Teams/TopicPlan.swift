import KubernetesClient
@_spi(Topics) import ProgLogClient

/// What is to be done for the topics of a log, and what to tell of each ProgLogTopic that names it. A value: it follows from what was seen.
struct TopicPlan {
  enum Change: Sendable, Hashable {
    case create(TopicSpec, owner: TopicOwner)
    /// - Parameters:
    ///   - partitions: nil: as they are; the same of the others.
    case alter(String, partitions: Int?, retention: TopicRetention?, owner: TopicOwner?)
    case setCleanup(String, TopicCleanup)
    /// Its resource is gone and said that it goes with it.
    case delete(String, id: String, owner: TopicOwner)
  }

  /// What a log is found to have.
  enum Topics: Sendable, Hashable {
    case unknown(TeamRefusal)
    case known([TopicDescription])
  }

  /// What one ProgLogTopic is told.
  enum Verdict: Sendable, Hashable {
    case refused(TeamRefusal)
    case changing(Change)
    case served(TopicDescription)
  }

  private(set) var verdicts: [ObjectKey: Verdict] = [:]
  /// Of topics whose resource is gone.
  private(set) var deletions: [Change] = []
  /// By the ids of topics whose resource is gone: since when, in seconds since 1970.
  private(set) var absences: [String: Int64] = [:]

  /// How long a resource must have been gone until its topic goes too, if it is to. Until then it can be applied again, by whoever restores a
  /// backup or has deleted the resource definition by mistake. In seconds.
  static let graceOfAbsence: Int64 = 600

  /// - Parameters:
  ///   - resources: the ProgLogTopics that name the log, the oldest first.
  ///   - absences: those of the plan before.
  init(
    _ resources: [KubernetesObject], _ topics: Topics, grants: Grants, absences: [String: Int64], time: Int64
  ) {
    guard case .known(let list) = topics else {
      if case .unknown(let refusal) = topics {
        for resource in resources { verdicts[resource.key] = .refused(refusal) }
      }
      self.absences = absences
      return
    }
    let topics = Dictionary(list.map { ($0.name, $0) }) { one, _ in one }
    let requests = resources.map { Request($0, grants) }
    let claims = Self.claims(requests, topics)
    let present = Set(resources.map(\.key))
    for request in requests {
      do throws(TeamRefusal) {
        verdicts[request.key] = try Self.verdict(on: request, topics, claims, present: present)
      } catch { verdicts[request.key] = .refused(error) }
    }
    // Whose spec cannot be read keeps what it has.
    let unreadable = Set(requests.filter(\.isUnreadable).map(\.key))
    for topic in list {
      guard let owner = topic.owner.flatMap(TopicOwner.init), owner.whenDeleted == .delete,
        claims[topic.name] != owner.resource, !unreadable.contains(owner.resource),
        (try? grants.check(topic.name, for: owner.resource.namespace)) != nil
      else { continue }
      let since = absences[topic.id] ?? time
      self.absences[topic.id] = since
      if time - since >= Self.graceOfAbsence { deletions.append(.delete(topic.name, id: topic.id, owner: owner)) }
    }
  }

  var changes: [Change] {
    verdicts.sorted { "\($0.key)" < "\($1.key)" }.compactMap { _, verdict in
      if case .changing(let change) = verdict { change } else { nil }
    } + deletions
  }

  /// In how many seconds there is more to do, though nothing changes until then.
  func nextDeletion(after time: Int64) -> Int64? {
    absences.values.map { $0 + Self.graceOfAbsence - time }.filter { $0 > 0 }.min()
  }

  /// One ProgLogTopic, read once.
  private struct Request {
    let key: ObjectKey
    let spec: Result<TopicSpec, TeamRefusal>

    init(_ resource: KubernetesObject, _ grants: Grants) {
      key = resource.key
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

    var isUnreadable: Bool { if case .failure(let refusal) = spec { refusal.reason == .invalidSpec } else { false } }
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
    on request: Request, _ topics: [String: TopicDescription], _ claims: [String: ObjectKey], present: Set<ObjectKey>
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
    guard let topic = topics[spec.topic] else { return .changing(.create(spec, owner: owner)) }
    try checkOwner(of: topic, for: spec, owner, present: present)
    guard spec.partitions >= topic.partitions.count else {
      throw TeamRefusal(
        .fewerPartitions,
        "topic '\(spec.topic)' has \(topic.partitions.count) partitions, and spec.partitions is \(spec.partitions): partitions "
          + "cannot be removed")
    }
    let partitions = spec.partitions == topic.partitions.count ? nil : spec.partitions
    let retention = spec.retention == topic.retention ? nil : spec.retention
    let newOwner = topic.owner == owner.text ? nil : owner
    var cleanup = topic.cleanup
    cleanup.policy = spec.cleanupPolicy ?? cleanup.policy
    let isRestDone = partitions == nil && retention == nil && newOwner == nil
    // Of two steps, the one that keeps more records comes first.
    if cleanup != topic.cleanup, isRestDone || cleanup.policy == .compact {
      return .changing(.setCleanup(spec.topic, cleanup))
    }
    if isRestDone { return .served(topic) }
    return .changing(.alter(spec.topic, partitions: partitions, retention: retention, owner: newOwner))
  }

  /// As many bytes as the servers keep.
  private static let longestOwner = 255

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
