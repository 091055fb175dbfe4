import LogFormat
import ReplicatedState

/// Estimates how old records are without reading them.
protocol QueueAges: Sendable {
  /// Returns nil if the age of the first unfinished record is not known yet.
  func oldestAge(in partition: QueueReport.Partition, at now: Timestamp) -> Duration?
}

extension QueueReport {
  /// The largest ``Partition/oldestAge``; nil if any of them is not known.
  package var oldestAge: Duration? { Self.oldestAge(in: partitions) }

  /// The reason why the first blocked partition is blocked.
  package var problem: String? { partitions.first { $0.activity.problem != nil }?.activity.problem }

  static func oldestAge(in partitions: [Partition]) -> Duration? {
    partitions.contains { $0.oldestAge == nil } ? nil : partitions.compactMap(\.oldestAge).max() ?? .zero
  }

  func dated(by ages: (any QueueAges)?, at now: Timestamp) -> QueueReport {
    var report = self
    for (index, partition) in partitions.enumerated() {
      report.partitions[index].oldestAge = partition.unfinished == 0 ? .zero : ages?.oldestAge(in: partition, at: now)
    }
    return report
  }
}

extension Queues {
  /// A full disk blocks all queues at once, and a status must stay short.
  private static let maximumProblems = 5

  /// The sentences about queues in the cluster's status. There are none unless this node leads.
  package var problems: [String] {
    blockages + (coordinator?.heldSpaceWarnings.map { $0.problem(namingGroups: true) } ?? [])
  }

  private var blockages: [String] {
    let blocked = (coordinator?.queues ?? [:]).filter { _, queue in
      queue.partitions.values.contains { $0.problem != nil }
    }
    let shown = blocked.sorted { $0.key < $1.key }.prefix(Self.maximumProblems).map { _, queue in
      "queue \(queue.name.debugDescription) is blocked: \(queue.sortedPartitions.compactMap(\.problem).first ?? "")"
    }
    guard blocked.count > shown.count else { return shown }
    return shown + ["\(blocked.count) queues are blocked in all: 'logctl queues list' shows them"]
  }
}
