package import CommitLog
package import LogFormat
import NIOCore
package import ReplicaInterface
package import ReplicatedState

/// The ``RetentionExplanation`` of a topic for one caller, with the topic's oldest record.
package struct RetentionReport: Sendable {
  package struct Record: Sendable {
    package var partition: Int
    package var offset: Offset
    /// The record's own timestamp.
    package var milliseconds: Int64
    package var reason = ""
  }

  package var explanation: RetentionExplanation
  /// It is nil if the topic is empty, or the caller may not see its offsets.
  package var oldest: Record?
  /// Whether the search for ``oldest`` has left out partitions.
  package var isPartial = false
}

/// Gathers the facts for a ``RetentionReport``. It runs on the log's event loop.
package final class RetentionReporter {
  /// Each partition costs a read, perhaps of object storage, and a person is waiting.
  private static let searchTime = TimeAmount.seconds(2)

  private let log: any ReplicatedLog
  private let catalog: Catalog
  private let diskUsage: DiskUsage
  private let topic: CatalogTopic
  private let caller: Caller
  private let deadline: NIODeadline
  private var report: RetentionReport

  /// The caller checks the right to see the topic's settings first.
  ///
  /// - Parameter retention: this node's setting.
  package init(
    of topic: CatalogTopic, for caller: Caller, _ catalog: Catalog, _ diskUsage: DiskUsage, cluster: NodeStatus,
    retention: RetentionPolicy
  ) {
    let log = catalog.log
    self.log = log
    self.catalog = catalog
    self.diskUsage = diskUsage
    self.topic = topic
    self.caller = caller
    deadline = log.environment.now + Self.searchTime
    let status = cluster.retention
    let agreed = DeletionSettings(retention: retention).safest(
      with: DeletionSettings(retention: status.retentionOfOthers))
    let now = log.quorumTime?.timestamp ?? log.environment.time
    let hold = status.isHeld ? status.adjustedHold : nil
    let hasQueue = log.committed(QueueTable.self)?.groups.contains { group in
      topic.partitions.contains { group.value.partitions[$0] != nil }
    }
    report = RetentionReport(
      explanation: RetentionExplanation(
        of: topic.name.rawValue, topic.settings, in: agreed.retention, hasQueue: hasQueue == true,
        mirror: catalog.mirror(of: topic), hold: hold.map { .microseconds($0.end.microseconds - now.microseconds) }))
  }

  package func run(_ completion: @escaping (RetentionReport) -> Void) {
    guard catalog.gate.allows(.seeOffsets, on: topic.name.rawValue, to: caller) else { return completion(report) }
    search(from: 0, completion)
  }

  private func search(from first: Int, _ completion: @escaping (RetentionReport) -> Void) {
    for index in first..<topic.partitions.count {
      let partition = catalog.partition(topic.partitions[index], .readUncommitted)
      guard let extent = partition.extent, extent.start < extent.end else { continue }
      guard log.environment.now < deadline else {
        report.isPartial = true
        break
      }
      // The start of a partition may be a marker, or a record that is gone.
      let search = TimestampSearch(partition, extent, for: .distantPast, by: caller, gate: catalog.gate) {
        false
      } completion: { [self] found in
        if case .failure = found { report.isPartial = true }
        if let (offset, time, _) = try? found.get(), time < report.oldest?.milliseconds ?? .max {
          report.oldest = RetentionReport.Record(partition: index, offset: offset, milliseconds: time)
        }
        log.environment.eventLoop.assumeIsolated().execute { self.search(from: index + 1, completion) }
      }
      return search.advance()
    }
    explainOldest(completion)
  }

  private func explainOldest(_ completion: @escaping (RetentionReport) -> Void) {
    guard let oldest = report.oldest else { return completion(report) }
    let number = topic.partitions[oldest.partition]
    let copied = log.topics.flatMap { log.committed(MirrorTable.self)?.partition(number, in: $0) }
    func finish(_ kept: KeptJob?) {
      let record = RetentionExplanation.Record(
        offset: oldest.offset, isCopy: oldest.offset < copied?.promotedEnd ?? Offset(0), firstKept: kept)
      let reason = report.explanation.reason(forKeeping: record) { catalog.gate.allows(.seeGroup, on: $0, to: caller) }
      report.oldest?.reason = reason
      completion(report)
    }
    guard topic.settings.followsQueues else { return finish(nil) }
    diskUsage.measure { [self] survey in
      guard let survey else {
        report.oldest = nil
        return completion(report)
      }
      log.environment.runComputing { survey.log.firstKeptJobs[number] }.assumeIsolated()
        .whenComplete { finish(try? $0.get()) }
    }
  }
}
