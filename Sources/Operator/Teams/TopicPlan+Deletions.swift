import KubernetesClient
import ProgLogAPI
import ProgLogClient

/// Describes the topics whose owner says `whenDeleted: Delete` to ``DeletionPlan``.
///
/// That mark comes along when a log is restored or starts on another log's volumes, but it is meant for one log only. Such a log deletes nothing
/// until each mark has been confirmed by a resource that names this log, or changed to `Retain`. Its status then records that, and all
/// later marks are its own. The marks of deleted topics cannot be seen, so the status lists those topics until they cannot come back.
extension TopicPlan: OwnedObjectPlan {
  /// Each takes about 40 bytes of the ProgLog's status. With more deleted topics, the check waits until some have expired.
  static let mostUnchecked = 1000

  static func unmarking(_ topic: MarkedObject) -> Change {
    .setOwner(topic.name, TopicOwner(topic.owner, whenDeleted: .retain))
  }

  static func deleting(_ topic: MarkedObject) -> Change { .delete(topic.name, id: topic.id) }

  private static func areMarksOwn(_ log: KubernetesObject, clusterID: String) -> Bool {
    // A cluster that this very ProgLog started has had no other log's topics.
    clusterID == Planner.clusterID(of: Identity(log))
      || LogStatus(of: log).topicOwnersCheckedFor == DeletionPlan.identity(of: log, clusterID: clusterID)
  }

  private static func uncheckedIDs(of log: KubernetesObject) -> Set<String> {
    Set(LogStatus(of: log).uncheckedTopicIDs ?? [])
  }

  /// Whether a topic, present or deleted, may have another log's mark.
  static func hasUncheckedMarks(_ log: KubernetesObject, clusterID: String) -> Bool {
    !areMarksOwn(log, clusterID: clusterID) || !uncheckedIDs(of: log).isEmpty
  }

  func status(of log: KubernetesObject) -> LogStatus {
    var status = deletions.status(of: log)
    if let checkedFor { status.topicOwnersCheckedFor = checkedFor }
    if let ids = uncheckedIDs {
      status.uncheckedTopicIDs = ids.isEmpty ? nil : ids.sorted()
    }
    return status
  }

  /// - Parameter claims: the resource that wants each topic.
  mutating func planDeletions(
    _ topics: [TopicDescription], clusterID: String, _ requests: [Request], claims: [String: ObjectKey],
    _ grants: Grants, _ input: Input
  ) {
    let areMarksOwn = Self.areMarksOwn(input.log, clusterID: clusterID)
    let unchecked = Self.uncheckedIDs(of: input.log)
    let resources = Dictionary(input.resources.map { ($0.key, $0) }) { one, _ in one }
    let unreadable = Set(requests.filter(\.isUnreadable).map(\.key))
    let announced = Dictionary(input.pending.map { ($0.id, $0) }) { one, _ in one }
    var marked: [MarkedObject] = []
    seenDeleted = Set(input.deleted.map(\.id))
    for topic in topics {
      guard let owner = topic.owner.flatMap(TopicOwner.init), owner.whenDeleted == .delete else { continue }
      let key = owner.resource
      // Only undeleting gives a topic another name.
      let isRenamed = announced[topic.id].map { $0.name != topic.name } ?? false
      let wasSeenDeleted = input.seenDeleted.contains(topic.id) || unchecked.contains(topic.id) || isRenamed
      if wasSeenDeleted { seenDeleted.insert(topic.id) }
      if !areMarksOwn || wasSeenDeleted, !deletions.requireListing(of: [key.namespace], input) { continue }
      var object = MarkedObject(name: topic.name, id: topic.id, owner: key, claim: claims[topic.name])
      if let claim = object.claim, case .changing(.setOwner)? = verdicts[claim] { object.getsNewMark = true }
      object.isInUse = object.claim == key || areMarksOwn && unreadable.contains(key)
      if !areMarksOwn {
        object.objection = "it came from another log, and ProgLogTopic \(key) has not claimed it in this one"
      } else if wasSeenDeleted || Self.hasComeBack(topic, of: resources[key]) {
        object.objection = "somebody has undeleted it"
      }
      marked.append(object)
    }
    deletions.decide(on: marked, grants, input)
    seenDeleted.subtract(deletions.inUse)
    let areAllMarksClaimed = deletions.unconfirmed.isEmpty && deletions.inUse.count == marked.count
    if areMarksOwn {
      uncheckedIDs = unchecked.intersection(seenDeleted)
    } else if areAllMarksClaimed, seenDeleted.count <= Self.mostUnchecked {
      checkedFor = DeletionPlan.identity(of: input.log, clusterID: clusterID)
      uncheckedIDs = seenDeleted
    }
  }

  /// Whether the resource's status shows that the topic was deleted and is back: it was lost, or it had another name.
  private static func hasComeBack(_ topic: TopicDescription, of resource: KubernetesObject?) -> Bool {
    guard let status = resource.map(TopicStatus.init(of:)) else { return false }
    return status.lastLoss?.id == topic.id
      || status.id == topic.id && status.topic != topic.name
  }
}

extension TopicPlan.Request {
  /// Nobody can tell which topic it wants, so it keeps the one that it has.
  fileprivate var isUnreadable: Bool {
    if case .failure(let refusal) = spec { refusal.reason == .invalidSpec } else { false }
  }
}
