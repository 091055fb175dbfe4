import KubernetesClient
import ProgLogClient

/// A topic whose resource is gone, and when it will be deleted.
struct PendingDeletion: Sendable, Hashable {
  var topic: String
  var id: String
  var resource: ObjectKey
  /// In seconds since 1970.
  var time: Int64

  private var timeText: String { OperatorClock { [time] in time }.text() }

  /// For the status, events and the log.
  func message(of log: ObjectKey) -> String {
    "topic '\(topic)' and its records will be deleted at \(timeText), because ProgLogTopic \(resource) had whenDeleted: Delete and "
      + "is gone or names another topic. To keep it, apply that resource again, or run: kubectl annotate --overwrite proglog "
      + "\(log.name) -n \(log.namespace) \(Names.keepTopicsAnnotation)=\(topic)"
  }

  /// One entry of `status.pendingDeletions`.
  func status(of log: ObjectKey) -> JSONValue {
    [
      "topic": .string(topic), "resource": .string("\(resource)"), "time": .string(timeText),
      "message": .string(message(of: log)),
    ]
  }
}

/// Topics whose owner says `whenDeleted: Delete`.
///
/// That mark comes along when a log is restored or starts on another log's volumes, but it is meant for one log only. Such a log deletes nothing
/// until each mark has been confirmed by a resource that names this log, or changed to `Retain`. Its status then records that, and all
/// later marks are its own. The marks of deleted topics cannot be seen, so the status lists those topics until they cannot come back.
extension TopicPlan {
  static let checkedField = "topicOwnersCheckedFor"
  static let uncheckedField = "uncheckedTopicIDs"
  /// Each takes about 40 bytes of the ProgLog's status. With more deleted topics, the check waits until some have expired.
  static let mostUnchecked = 1000
  static let pendingField = "pendingDeletions"
  /// Each takes up to 1.5 KiB of the ProgLog's status. Further deletions are announced when these are done.
  static let mostPending = 200

  /// The outcome for a topic that is marked for deletion with its resource.
  private enum Fate {
    case inUse
    case kept(because: String)
    case abandoned
  }

  /// Changes with the ProgLog object and with its cluster, so a status that was restored from a backup does not match.
  static func checkedValue(_ log: KubernetesObject, clusterID: String) -> String { "\(log.uid)/\(clusterID)" }

  private static func areMarksOwn(_ log: KubernetesObject, clusterID: String) -> Bool {
    // A cluster that this very ProgLog started has had no other log's topics.
    clusterID == Planner.clusterID(of: Identity(log))
      || log.status[checkedField]?.string == checkedValue(log, clusterID: clusterID)
  }

  private static func uncheckedIDs(of log: KubernetesObject) -> Set<String> {
    Set(log.status[uncheckedField]?.array?.compactMap(\.string) ?? [])
  }

  /// Whether a topic, present or deleted, may have another log's mark.
  static func hasUncheckedMarks(_ log: KubernetesObject, clusterID: String) -> Bool {
    !areMarksOwn(log, clusterID: clusterID) || !uncheckedIDs(of: log).isEmpty
  }

  /// Whether the ProgLog that the API server has is the one that a plan was made for, in all that decides a deletion.
  static func isCurrent(_ log: KubernetesObject, among present: [KubernetesObject]) -> Bool {
    present.contains {
      $0.uid == log.uid && $0.generation == log.generation && $0.annotations == log.annotations && !$0.isBeingDeleted
    }
  }

  /// The status of a log with the deletions of a plan. Without a plan, none is pending.
  static func status(of log: KubernetesObject, with plan: TopicPlan?) -> JSONValue {
    var status = log.status
    let pending = plan?.pending ?? []
    status[pendingField] = pending.isEmpty ? JSONValue?.none : JSONValue.array(pending.map { $0.status(of: log.key) })
    if let checkedFor = plan?.checkedFor { status[checkedField] = .string(checkedFor) }
    if let ids = plan?.uncheckedIDs {
      status[uncheckedField] = ids.isEmpty ? JSONValue?.none : JSONValue.array(ids.sorted().map(JSONValue.string))
    }
    return status
  }

  var deletesTopics: Bool { settlements.contains { if case .delete = $0 { true } else { false } } }

  /// In how many seconds there is more to do, though nothing changes until then.
  func nextDeletion(after time: Int64) -> Int64? { pending.map { $0.time - time }.filter { $0 > 0 }.min() }

  mutating func isConfirmed(_ namespaces: [String], _ input: Input) -> Bool {
    let missing = namespaces.filter { input.listed[$0] == nil }
    unconfirmed.formUnion(missing)
    return missing.isEmpty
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
    var space = Self.mostPending - announced.count
    var hasUnclaimedMarks = false
    seenDeleted = Set(input.deleted.map(\.id))
    for topic in topics {
      guard let owner = topic.owner.flatMap(TopicOwner.init), owner.whenDeleted == .delete else { continue }
      let (key, claim) = (owner.resource, claims[topic.name])
      let deletion = announced[topic.id]
      // Only undeleting gives a topic another name.
      let isRenamed = deletion.map { $0.topic != topic.name } ?? false
      let wasSeenDeleted = input.seenDeleted.contains(topic.id) || unchecked.contains(topic.id) || isRenamed
      if wasSeenDeleted { seenDeleted.insert(topic.id) }
      if !areMarksOwn || wasSeenDeleted, !isConfirmed([key.namespace], input) { continue }
      // The resource that wants the topic is about to mark it anew.
      if let claim, case .changing(.setOwner)? = verdicts[claim] {
        hasUnclaimedMarks = true
        if let deletion { calledOff.append(deletion) }
        continue
      }
      let fate: Fate
      if let why = Self.whyKept(topic.name, of: key, resources[key], claim: claim, grants, input) {
        fate = .kept(because: why)
      } else if claim == key || areMarksOwn && unreadable.contains(key) {
        fate = .inUse
      } else if !areMarksOwn {
        fate = .kept(because: "it came from another log, and ProgLogTopic \(key) has not claimed it in this one")
      } else if wasSeenDeleted || Self.hasComeBack(topic, of: resources[key]) {
        fate = .kept(because: "somebody has undeleted it")
      } else if Self.namesToKeep(input.log).contains(topic.name) {
        fate = .kept(because: "the annotation \(Names.keepTopicsAnnotation) names it")
      } else if input.listed[key.namespace] == false {
        fate = .kept(because: "the operator may not list ProgLogTopics in namespace \(key.namespace)")
      } else {
        fate = .abandoned
      }
      switch fate {
      case .inUse:
        seenDeleted.remove(topic.id)
        if let deletion { calledOff.append(deletion) }
      case .kept(let why):
        hasUnclaimedMarks = true
        settlements.append(.keep(topic.name, owner.retaining, because: why))
      case .abandoned:
        if let deletion {
          pending.append(deletion)
          // Any namespace that may name the topic may have a resource for it by now.
          let namespaces = [input.log.namespace] + input.grants.map(\.namespace)
          guard input.time >= deletion.time,
            isConfirmed(namespaces.filter { (try? grants.check(topic.name, for: $0)) != nil }, input)
          else { continue }
          settlements.append(.delete(topic.name, id: topic.id, owner: owner))
        } else if space > 0, isConfirmed([key.namespace], input) {
          space -= 1
          pending.append(
            PendingDeletion(topic: topic.name, id: topic.id, resource: key, time: input.time + input.grace))
        }
      }
    }
    if areMarksOwn {
      uncheckedIDs = unchecked.intersection(seenDeleted)
    } else if !hasUnclaimedMarks, unconfirmed.isEmpty, seenDeleted.count <= Self.mostUnchecked {
      checkedFor = Self.checkedValue(input.log, clusterID: clusterID)
      uncheckedIDs = seenDeleted
    }
  }

  /// Why the present specs no longer ask for a topic to go with its resource, in a clause.
  /// - Parameter resource: the owner, if it exists. Its spec need not be valid.
  private static func whyKept(
    _ topic: String, of key: ObjectKey, _ resource: KubernetesObject?, claim: ObjectKey?, _ grants: Grants,
    _ input: Input
  ) -> String? {
    if (try? grants.check(topic, for: key.namespace)) == nil {
      return "spec.grants does not grant it to namespace \(key.namespace)"
    }
    if let claim, claim != key { return "ProgLogTopic \(claim) names it" }
    return resource?.whyItRetains(in: input.log.key).map { "ProgLogTopic \(key) \($0)" }
  }

  /// Whether the resource's status shows that the topic was deleted and is back: it was lost, or it had another name.
  private static func hasComeBack(_ topic: TopicDescription, of resource: KubernetesObject?) -> Bool {
    guard let status = resource?.status else { return false }
    return status[path: "lastLoss", "id"]?.string == topic.id
      || status["id"]?.string == topic.id && status["topic"]?.string != topic.name
  }

  private static func namesToKeep(_ log: KubernetesObject) -> [String] {
    (log.annotations[Names.keepTopicsAnnotation] ?? "").split { $0 == "," || $0.isWhitespace }.map(String.init)
  }
}

extension KubernetesObject {
  /// Says in a predicate why this resource does not ask for its topic or queue in a log to be deleted with it.
  func whyItRetains(in log: ObjectKey) -> String? {
    if self.log != log { return "names another log" }
    if isPaused { return "has the annotation \(Names.pausedAnnotation)" }
    return spec["whenDeleted"]?.string == ProgLogSpec.Retention.delete.rawValue ? nil : "says whenDeleted: Retain"
  }
}

extension TopicPlan.Request {
  /// Nobody can tell which topic it wants, so it keeps the one that it has.
  fileprivate var isUnreadable: Bool {
    if case .failure(let refusal) = spec { refusal.reason == .invalidSpec } else { false }
  }
}
