import KubernetesClient
import Synchronization

/// All that the reconciler remembers about one ProgLog between passes. It is only in memory, so losing it must be safe.
struct LogState: Sendable {
  /// Another ProgLog of the same name starts with a new state.
  let uid: String
  var refusals = Refusals()
  var journal = Journal()
  var replacements = ReplacementMemory()
  /// The deletions that this process has announced. A new operator announces them again, with a whole grace period.
  var pendingDeletions: [OwnedKind: [PendingDeletion]] = [:]
  /// The value of ``TopicPlan/seenDeleted`` in the last plan.
  var seenDeletedTopics: Set<String> = []
  /// The installation that was reported to serve the log instead of ours.
  var otherInstallation: Installation?

  /// Only its workers protect a queue at the moment of its deletion, and it cannot be undeleted. They may need time to come back after
  /// an outage, so the grace period starts again whenever a pass could not check the queues.
  mutating func restartQueueDeletions() { pendingDeletions[.queue] = nil }
}

/// The states of all logs. The work queue gives a log to one worker at a time, so a pass can work on a copy and store it at its end.
final class LogStates: Sendable {
  private let states = Mutex<[ObjectKey: LogState]>([:])

  subscript(log: ObjectKey) -> LogState? {
    get { states.withLock { $0[log] } }
    set { states.withLock { $0[log] = newValue } }
  }
}
