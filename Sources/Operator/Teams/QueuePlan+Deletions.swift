import GroupProtocols
import KubernetesClient

/// Decides on the queues whose owner says `whenDeleted: Delete`, by the rules for topics.
extension QueuePlan {
  /// A queue whose resource is gone, and when it will be deleted.
  struct Deletion: Sendable, Hashable {
    var queue: String
    var owner: QueueOwner
    /// In seconds since 1970.
    var time: Int64

    /// The queue loses its mark first. If the servers refuse because it has workers, it is not deleted later while those restart.
    var changes: [Change] { [.retain(queue, for: owner.resource), .delete(queue)] }

    var announcement: String {
      "queue '\(queue)' and its progress will be deleted at \(OperatorClock { [time] in time }.text()), because ProgLogQueue "
        + "\(owner.resource) had whenDeleted: Delete and is gone or names another queue. To keep it, apply that resource again"
    }
  }

  /// A queue that was marked for deletion with its resource, and is to stay.
  struct Reprieve: Sendable, Hashable {
    var queue: String
    var resource: ObjectKey
    var because: String

    var change: Change { .retain(queue, for: resource) }
  }

  mutating func planDeletions() {
    let resources = Dictionary(input.resources.map { ($0.key, $0) }) { one, _ in one }
    let announced = Dictionary(input.pending.map { ($0.queue, $0) }) { one, _ in one }
    for (name, queue) in input.queues.sorted(by: { $0.key < $1.key }) {
      if let claim = claims[name], case .changing(.configure(_, let edits))? = verdicts[claim],
        edits.keys.contains(.owner)
      {
        // A cache may still show a resource that was deleted before this log was restored.
        if input.listed[claim.namespace] == nil { unconfirmed.insert(claim.namespace) }
        continue
      }
      guard let owner = queue.owner, owner.deletingLog != nil else { continue }
      if let why = whyKept(queue, owner, resources[owner.resource]) {
        kept.append(Reprieve(queue: name, resource: owner.resource, because: why))
      } else if claims[name] == nil {
        // Any namespace that may name the queue may have a resource for it by now.
        let unlisted = input.grants.namespaces(allowed: name).subtracting(input.listed.keys)
        unconfirmed.formUnion(unlisted)
        guard unlisted.isEmpty else { continue }
        let deletion =
          announced[name].flatMap { $0.owner == owner ? $0 : nil }
          ?? Deletion(queue: name, owner: owner, time: input.time + TopicPlan.graceOfAbsence)
        if deletion.time <= input.time { due.append(deletion) } else { pending.append(deletion) }
      }
    }
  }

  /// Says in a clause why the queue must not be deleted with its resource.
  /// - Parameter resource: the owner, if it exists. Its spec need not be valid.
  private func whyKept(_ queue: ObservedQueue, _ owner: QueueOwner, _ resource: KubernetesObject?) -> String? {
    let key = owner.resource
    if owner.deletingLog != input.logMark { return "it came from another log" }
    if let name = ([queue.name] + queue.topics).first(where: { !input.grants.allows($0, to: key.namespace) }) {
      return "spec.grants does not grant '\(name)' to namespace \(key.namespace)"
    }
    if let claim = claims[queue.name], claim != key { return "ProgLogQueue \(claim) names it" }
    if input.listed[key.namespace] == false {
      return "the operator may not list ProgLogQueues in namespace \(key.namespace)"
    }
    return resource?.whyItRetains(in: input.log.key).map { "ProgLogQueue \(key) \($0)" }
  }
}

extension QueuePlan.Change {
  fileprivate static func retain(_ queue: String, for resource: ObjectKey) -> Self {
    .configure(queue, [.owner: QueueOwner(resource).text])
  }
}
