import GroupProtocols
import ReplicatedState

extension UsageReport {
  /// A queue with its partitions summed by topic.
  package struct Queue: Sendable {
    package struct Topic: Sendable {
      package var name: String
      /// The numbers of records, by the names that their states and outcomes have in metrics.
      package var unfinished: KeyValuePairs<String, Int>
      package var finished: KeyValuePairs<String, UInt64>
      /// nil: it is not known yet.
      package var oldestAge: Duration?
    }

    package var name: String
    package var delay: Duration
    package var isBlocked: Bool
    package var isPaused: Bool
    /// They are sorted by name.
    package var topics: [Topic]

    init(_ report: QueueReport) {
      (name, delay, isBlocked) = (report.name, .milliseconds(report.settings.delayMilliseconds), report.problem != nil)
      isPaused = report.settings.isPaused
      topics = Dictionary(grouping: report.partitions, by: \.name.topic).sorted { $0.key < $1.key }.map {
        topic, partitions in
        let counts = VisibleQueue.Counts(partitions)
        return Topic(
          name: topic,
          unfinished: [
            "waiting": counts.waiting, "locked": counts.locked, "backoff": counts.inBackoff, "retired": counts.retired,
          ],
          finished: [
            "accepted": counts.finished.accepted, "dead_letter": counts.finished.deadLetters,
            "dropped": counts.finished.dropped, "expired": counts.finished.expired,
          ], oldestAge: QueueReport.oldestAge(in: partitions))
      }
    }
  }
}
