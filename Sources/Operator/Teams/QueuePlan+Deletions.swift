import GroupProtocols
import KubernetesClient

/// Describes the queues whose owner says `whenDeleted: Delete` to ``DeletionPlan``.
extension QueuePlan: OwnedObjectPlan {
  static func unmarking(_ queue: MarkedObject) -> Change {
    .configure(queue.name, [.owner: QueueOwner(queue.owner).text])
  }

  static func deleting(_ queue: MarkedObject) -> Change { .delete(queue.name) }

  func status(of log: KubernetesObject) -> LogStatus { deletions.status(of: log) }

  mutating func planDeletions() {
    var marked: [MarkedObject] = []
    for (name, queue) in input.queues.sorted(by: { $0.key < $1.key }) {
      let claim = claims[name]
      var getsNewMark = false
      if let claim, case .changing(.configure(_, let edits))? = verdicts[claim], edits.keys.contains(.owner) {
        getsNewMark = true
        // A cache may still show a resource that was deleted before this log was restored.
        deletions.requireListing(of: [claim.namespace], input)
      }
      guard let owner = queue.owner, owner.deletingLog != nil else { continue }
      let objection = objection(toDeleting: name, owner)
      // Queues have no IDs, so an announcement applies to a name with one mark.
      marked.append(
        MarkedObject(
          name: name, id: "\(name) \(owner.text)", owner: owner.resource, claim: claim, getsNewMark: getsNewMark,
          isInUse: claim == owner.resource && objection == nil, relatedNames: queue.topics, objection: objection))
    }
    deletions.decide(on: marked, input.grants, input)
  }

  private func objection(toDeleting name: String, _ owner: QueueOwner) -> String? {
    if owner.deletingLog != input.logMark { return "it came from another log" }
    // A worker can copy a mark to a queue of any name, and the announcement puts the name into a command for people to run.
    return Syntax.isTopicName(name) ? nil : "no ProgLogQueue can name it"
  }
}
