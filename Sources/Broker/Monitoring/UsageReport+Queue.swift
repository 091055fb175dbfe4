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
    /// They are sorted by name.
    package var topics: [Topic]

    init(_ report: QueueReport) {
      (name, delay, isBlocked) = (report.name, .milliseconds(report.settings.delayMilliseconds), report.problem != nil)
      topics = Dictionary(grouping: report.partitions, by: \.name.topic).sorted { $0.key < $1.key }.map {
        topic, partitions in
        func sum<Count: FixedWidthInteger>(_ count: (QueueReport.Partition) -> Count) -> Count {
          partitions.reduce(0) { $0 &+ count($1) }
        }
        return Topic(
          name: topic,
          unfinished: [
            "waiting": sum(\.waiting), "locked": sum(\.activity.locked), "backoff": sum(\.activity.inBackoff),
            "retired": sum(\.activity.retired),
          ],
          finished: [
            "accepted": sum(\.totals.accepted), "dead_letter": sum(\.totals.deadLetters),
            "dropped": sum(\.totals.dropped),
            "expired": sum(\.totals.expired),
          ], oldestAge: QueueReport.oldestAge(in: partitions))
      }
    }
  }
}
