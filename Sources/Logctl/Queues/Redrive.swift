import GroupProtocols
import ProgLogClient

/// Works through a queue's dead letters. It is a worker of a second queue, on the dead-letter topic, which keeps its progress.
struct Redrive {
  struct PartitionKey: Hashable {
    let topic: String
    let partition: Int
  }

  /// A run waits this long for the letters that a killed one has locked.
  private static let lockDuration = Duration.seconds(10)
  /// So many letters are locked at a time, and can share an entry.
  private static let batchSize = 500
  /// A rate is spread over so many batches in each second.
  private static let batchesPerSecond = 10.0
  private static let reportInterval = Duration.seconds(10)
  /// The pause while no letter is available, or the queue takes none.
  static let wait = Duration.milliseconds(500)

  private let client: ProgLogClient
  private let progress: String
  /// The run stops at the ends that the partitions had at its start, because a job that fails again makes a new letter.
  private let ends: [PartitionKey: UInt64]
  /// The releases of the letters behind those ends, by label. Released earlier, they would only come again.
  private var held: [String: QueueVerdict] = [:]
  private(set) var sender: RedriveSender

  static func progressQueue(of name: String) -> String { "\(name).redrive" }

  init(of name: String, mode: RedriveMode, skipsRefused: Bool, _ client: ProgLogClient) async throws {
    let progress = Self.progressQueue(of: name)
    guard let topic = try await client.describeQueue(name).deadLetterTopic else {
      throw CommandFailure("queue \(name) has no dead-letter topic: 'logctl queues alter --dead-letter-topic' sets one")
    }
    if let other = try await client.findQueue(progress), other.owner != GroupSettings.redriveOwner {
      throw CommandFailure("queue \(progress) was not made by this command, which needs the name for its progress")
    }
    let settings: [GroupSetting: String?] = [
      .owner: GroupSettings.redriveOwner, .start: "earliest", .backoff: "0", .deliveryLimit: "\(Int16.max)",
      .lockDuration: "\(Self.lockDuration.wholeMilliseconds)",
    ]
    try await client.createQueue(
      progress, topics: [topic],
      settings: Dictionary(uniqueKeysWithValues: settings.map { ($0.key.rawValue, $0.value) }))
    let ends = try await client.describeQueue(progress).partitions.map {
      (PartitionKey(topic: $0.topic, partition: $0.partition), $0.endOffset)
    }
    self.client = client
    self.progress = progress
    self.ends = Dictionary(ends) { $1 }
    self.sender = try await RedriveSender(
      to: client.describeQueue(name), mode: mode, skipsRefused: skipsRefused, client)
  }

  /// - Parameter rate: the most jobs in a second, which may be infinite.
  mutating func run(rate: Double, timeout: Duration) async throws {
    do { try await self.drain(rate: rate, timeout: timeout) } catch {
      await self.release(Array(self.held.values))
      throw error
    }
    await self.release(Array(self.held.values))
  }

  private func end(_ topic: String, _ partition: Int) -> UInt64 {
    self.ends[PartitionKey(topic: topic, partition: partition)] ?? 0
  }

  private mutating func drain(rate: Double, timeout: Duration) async throws {
    let batchSize = Int(min(Double(Self.batchSize), max(1, rate / Self.batchesPerSecond)))
    var state = try await self.client.describeQueue(self.progress)
    var nextBatch = ContinuousClock.now
    var lastProgress = nextBatch
    var nextReport = nextBatch + Self.reportInterval
    var obstacle: String?
    while state.partitions.contains(where: { $0.startOffset < self.end($0.topic, $0.partition) }) {
      guard lastProgress.duration(to: .now) < Self.lockDuration + timeout else {
        let cause = obstacle ?? state.problem ?? "see 'logctl queues describe \(self.progress)'"
        throw CommandFailure("the remaining letters are not delivered: \(cause)")
      }
      if .now >= nextReport {
        Terminal.complain("sent \(self.sender.tally.sent) so far; \(obstacle ?? "\(state.counts.unfinished) are left")")
        nextReport = .now + Self.reportInterval
      }
      try await Task.sleep(until: nextBatch)
      let began = ContinuousClock.now
      let sent = self.sender.tally.sent
      obstacle = try await self.sendBatch(of: batchSize)
      nextBatch = began + .seconds(Double(self.sender.tally.sent - sent) / rate)
      if obstacle != nil { nextBatch = max(nextBatch, .now + Self.wait) }
      let accepted = state.counts.accepted
      state = try await self.client.describeQueue(self.progress)
      if state.counts.accepted != accepted { lastProgress = max(.now, nextBatch) }
    }
  }

  /// - Returns: the server's message if the queue has to finish jobs before it takes more.
  private mutating func sendBatch(of size: Int) async throws -> String? {
    var letters: [QueueJob] = []
    for letter in try await self.client.receive(from: self.progress, maximumJobs: size, wait: Self.wait) {
      if letter.offset < self.end(letter.topic, letter.partition) {
        letters.append(letter)
      } else {
        self.held[letter.label] = .release(letter)
      }
    }
    // Looking for jobs in object storage can be slow, and must leave time to acknowledge within the locks.
    let deadline = ContinuousClock.now + Self.lockDuration / 2
    do { try await self.sender.send(letters, until: deadline) } catch {
      await self.release(letters.map { .release($0) })
      if case ProgLogError.server(let refusal) = error, refusal.reason == "QUEUE_FULL" { return refusal.message }
      throw error
    }
    if .now >= deadline { await self.release(letters.map { .release($0) }) }
    return nil
  }

  /// This only saves the wait for the locks, so failures do not matter, and neither do letters that were accepted.
  private func release(_ releases: [QueueVerdict]) async {
    for start in stride(from: 0, to: releases.count, by: Self.batchSize) {
      do {
        try await self.client.acknowledge(Array(releases[start...].prefix(Self.batchSize)), in: self.progress)
      } catch {
        guard error is QueueLockError else { return }
      }
    }
  }
}
