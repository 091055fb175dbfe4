package import CommitLog
import LogFormat
import NIOCore
import ReplicaInterface
import ReplicatedState
import Synchronization

/// Makes reports of topics, groups and queues. The event loop only hands out its tables; all that takes time for each partition runs here.
package actor UsageMonitor {
  /// The least time between calls of ``observe()``: how exactly the age of a record is known. Kafka's consumers commit this often.
  private static let interval = Duration.seconds(5)
  /// Observing a group takes 2 to 4 µs, so this keeps an idle server at a few percent of a core.
  private static let pausePerGroup = Duration.microseconds(100)
  /// ``GroupStarts`` must see a member twice within its asking time.
  private static let longestPause = GroupStarts.askingTime * 2 / 3
  /// Read at the end of a partition in search of markers, which have under 100 bytes each.
  private static let trailingBytes = 4 << 10

  private let broker: Broker
  private let retention: RetentionPolicy
  private var tracker = LagTracker()
  private var hasQueues = false
  /// The time until the next ``observe()``, which visits every group.
  package private(set) var pause = interval

  /// - Parameter retention: the cluster's.
  package init(broker: Broker, retention: RetentionPolicy) {
    self.broker = broker
    self.retention = retention
  }

  /// nil until this node knows what is committed.
  package func report() async throws -> UsageReport? {
    try await awaitOwnWrites()
    let survey = try await surveyAsLeader()
    guard let snapshot = try await snapshot() else { return nil }
    let queues = observe(snapshot)
    let outlooks = survey?.outlooks(of: tracker.unreadRecords, by: retention, now: snapshot.time)
    return UsageReport(
      topics: snapshot.topicUsage(keptBytes: survey?.partitionBytes),
      groups: tracker.groups(in: snapshot, outlooks: outlooks),
      queues: queues.map { UsageReport.Queue($0.dated(by: tracker, at: snapshot.time)) })
  }

  static func pause(forGroups count: Int) -> Duration { min(max(interval, pausePerGroup * count), longestPause) }

  /// Notes where the partitions end. Call it after each ``pause``.
  package func observe() async throws {
    if let snapshot = try await snapshot() { _ = observe(snapshot) }
  }

  private func observe(_ snapshot: UsageSnapshot) -> [QueueReport] {
    let queues = snapshot.queues.map { $0.names.compactMap($0.report) } ?? []
    tracker.observe(snapshot, queues: queues)
    _ = broker.groups.starts.withLock { [starts = tracker.starts] in exchange(&$0, with: starts) }
    hasQueues = !queues.isEmpty
    pause = Self.pause(forGroups: snapshot.groups?.groups.count ?? 0)
    publishAges()
    return queues
  }

  /// A tracker that is shared is copied at its next change, which a cluster without queues need not pay for.
  private func publishAges() {
    let ages: (any QueueAges)? = hasQueues ? tracker : nil
    // The old value is freed outside the lock, which the event loop takes too.
    _ = broker.queues.ages.withLock { exchange(&$0, with: ages) }
  }

  /// Reads what observations cannot tell, such as the age of records from before this node led. Call it after each ``pause``.
  ///
  /// One read is under way at a time, so that consumers keep a reader thread.
  package func readMissingRecords() async throws {
    let questions = tracker.questions
    var undated: [PartitionNumber: Set<Offset>] = [:]
    for case .times(let offsets, let number) in questions { undated[number] = [offsets.lowerBound, offsets.last] }
    let survey = undated.isEmpty ? nil : try await surveyAsLeader()
    let outlooks = survey?.outlooks(of: undated, by: retention, now: broker.environment.time)
    for question in questions {
      try Task.checkCancellation()
      switch question {
      case .times(let offsets, let number):
        guard let first = outlooks?[number]?[offsets.lowerBound], let last = outlooks?[number]?[offsets.last] else {
          continue
        }
        let earliest = await time(of: offsets.lowerBound, in: number, within: first.appended)
        let latest = await time(of: offsets.last, in: number, within: last.appended)
        tracker.learn(offsets, of: number, first: earliest, last: latest)
      case .hidden(let offsets, let number):
        tracker.learn(hidden: await hiddenEnd(of: offsets, in: number), of: number)
      }
    }
    publishAges()
  }

  // MARK: On the event loop

  /// Two followers can commit an entry before the leader's disk has it, and a report must show what was acknowledged.
  private func awaitOwnWrites() async throws {
    let loop = broker.environment.eventLoop
    try await loop.flatSubmit { [broker] in
      let promise = loop.makePromise(of: Void.self)
      broker.catalog.awaitOwnWrites { promise.succeed() }
      return promise.futureResult
    }.get()
  }

  private func snapshot() async throws -> UsageSnapshot? {
    try await broker.environment.eventLoop.submit { [broker] in broker.usageSnapshot }.get()
  }

  /// nil on other nodes, and while the files cannot be read.
  private func surveyAsLeader() async throws -> LogSurvey? {
    let loop = broker.environment.eventLoop
    return try await loop.flatSubmit { [broker] in
      guard broker.catalog.log.termAsLeader != nil else { return loop.makeSucceededFuture(nil) }
      // A coordinator that no client has called yet would go on showing members that are long gone.
      if broker.catalog.log.groups?.groups.isEmpty == false { broker.groups.coordinator.prepare { _ in } }
      let promise = loop.makePromise(of: LogSurvey?.self)
      broker.diskUsage.measure { promise.succeed($0?.log) }
      return promise.futureResult
    }.get()
  }

  /// Empty if they cannot be read. The consumers that meet the damage report it.
  private func batches(of number: PartitionNumber, from offset: Offset, maximumBytes: Int) async -> [StoredRecords] {
    let read = broker.environment.eventLoop.flatSubmit { [broker] in
      let partition = broker.catalog.partition(number)
      return partition.read(from: max(offset, partition.extent?.start ?? offset), maximumBytes: maximumBytes)
    }
    return (try? await read.get()) ?? []
  }

  // MARK: Reading records

  /// A batch of a topic has only its producer's time, which may be any.
  ///
  /// - Parameter bounds: when the part of the file that holds it was appended.
  private func time(
    of offset: Offset, in number: PartitionNumber, within bounds: ClosedRange<Timestamp>
  ) async -> Timestamp {
    let time: Timestamp =
      switch await batches(of: number, from: offset, maximumBytes: 1).first {
      case .topic(let batch), .aborted(let batch): max(batch.firstTimestamp, batch.maximumTimestamp)
      case .log(let batch): batch.appendTime
      case nil: bounds.upperBound
      }
    return min(max(time, bounds.lowerBound), bounds.upperBound)
  }

  /// The last of the offsets, as far as they hold nothing for consumers.
  private func hiddenEnd(of offsets: Range<Offset>, in number: PartitionNumber) async -> Range<Offset> {
    var (next, start) = (offsets.lowerBound, offsets.lowerBound)
    while next < offsets.upperBound {
      let read = await batches(of: number, from: next, maximumBytes: Self.trailingBytes)
      guard let end = read.last?.nextOffset, end > next else { return offsets.upperBound..<offsets.upperBound }
      start = read.last { !$0.isHidden && $0.nextOffset <= offsets.upperBound }?.nextOffset ?? start
      next = end
    }
    return start..<offsets.upperBound
  }
}

extension Range<Offset> {
  /// The last offset. The range must not be empty.
  fileprivate var last: Offset { Offset(upperBound.rawValue - 1) }
}
