import GroupProtocols
import ProgLogClient

/// Sends dead letters back. It is a worker of a second queue, on the dead-letter topic, whose results are the jobs.
struct Redrive {
  struct Tally {
    var sent = 0
    /// The answers for these letters were lost. Those that were not sent are delivered again.
    var uncounted = 0
    var withoutCopy = 0
    var foreign = 0
    var refused = 0

    func print() throws {
      try Terminal.say("sent \(self.sent.counting("dead letter")) back")
      if self.uncounted > 0 { Terminal.complain("an answer was lost, so up to \(self.uncounted) more were sent") }
      let skipped = [
        (self.withoutCopy, "without a copy of the job; the headers have the original's offset"),
        (self.foreign, "that this queue did not write"), (self.refused, "that cannot be sent back"),
      ]
      for (count, reason) in skipped where count > 0 {
        Terminal.complain("skipped \(count.counting("letter")) \(reason)")
      }
    }
  }

  private struct PartitionKey: Hashable {
    let topic: String
    let partition: Int
  }

  private typealias Letter = (delivery: QueueJob, job: PartitionAppend)

  private static let owner = "logctl queues redrive"
  /// A run waits this long for the letters that a killed one has locked.
  private static let lockDuration = Duration.seconds(10)
  /// So many letters share an entry. They can also be sent one by one within a lock.
  private static let batchSize = 100
  /// The pause between two looks at the progress while no letter is available.
  private static let wait = Duration.milliseconds(500)

  private let client: ProgLogClient
  private let queue: QueueDescription
  private let progress: String
  private let skipsRefused: Bool
  /// The releases of the letters that are locked and not sent, by offset. Released earlier, they would only come again.
  private var held: [PartitionKey: [UInt64: QueueVerdict]] = [:]
  private(set) var tally = Tally()

  static func progressQueue(of name: String) -> String { "\(name).redrive" }

  init(of name: String, skipsRefused: Bool, _ client: ProgLogClient) async throws {
    let (queue, progress) = (try await client.describeQueue(name), Self.progressQueue(of: name))
    guard let topic = queue.deadLetterTopic else {
      throw CommandFailure("queue \(name) has no dead-letter topic: 'logctl queues alter --dead-letter-topic' sets one")
    }
    if let other = try await client.findQueue(progress), other.owner != Self.owner {
      throw CommandFailure("queue \(progress) was not made by this command, which needs the name for its progress")
    }
    let settings: [GroupSetting: String?] = [
      .owner: Self.owner, .start: "earliest", .backoff: "0", .deliveryLimit: "\(Int16.max)",
      .lockDuration: "\(Self.lockDuration.wholeMilliseconds)",
    ]
    try await client.createQueue(
      progress, topics: [topic],
      settings: Dictionary(uniqueKeysWithValues: settings.map { ($0.key.rawValue, $0.value) }))
    self.client = client
    self.queue = queue
    self.progress = progress
    self.skipsRefused = skipsRefused
  }

  mutating func run(timeout: Duration) async throws {
    do { try await self.drain(timeout: timeout) } catch {
      await self.releaseHeld()
      throw error
    }
    await self.releaseHeld()
  }

  /// Stops at the ends that the partitions have now, because a job that fails again makes a new letter.
  private mutating func drain(timeout: Duration) async throws {
    var state = try await self.client.describeQueue(self.progress)
    let ends = Dictionary(
      state.partitions.map { (PartitionKey(topic: $0.topic, partition: $0.partition), $0.endOffset) }
    ) {
      $1
    }
    func end(_ topic: String, _ partition: Int) -> UInt64 {
      ends[PartitionKey(topic: topic, partition: partition)] ?? 0
    }
    var lastProgress = ContinuousClock.now
    while state.partitions.contains(where: { $0.startOffset < end($0.topic, $0.partition) }) {
      guard lastProgress.duration(to: .now) < Self.lockDuration + timeout else {
        let cause = state.problem ?? "see 'logctl queues describe \(self.progress)'"
        throw CommandFailure("the remaining letters are not delivered: \(cause)")
      }
      let deliveries = try await self.client.receive(from: self.progress, maximumJobs: Self.batchSize, wait: Self.wait)
      self.hold(deliveries, true)
      let earlier = deliveries.filter { $0.offset < end($0.topic, $0.partition) }
      try await self.finish(earlier)
      self.hold(earlier, false)
      let accepted = state.counts.accepted
      state = try await self.client.describeQueue(self.progress)
      if state.counts.accepted != accepted { lastProgress = .now }
    }
  }

  private mutating func finish(_ deliveries: [QueueJob]) async throws {
    var letters: [Letter] = []
    var skipped: [QueueJob] = []
    for delivery in deliveries {
      switch DeadLetter(delivery.record, queue: self.queue.name) {
      case .foreign: self.tally.foreign += 1
      case .withoutCopy: self.tally.withoutCopy += 1
      case .job(let record, let topic, let partition):
        // Whoever may produce to the dead-letter topic must not reach other topics with our rights.
        let count = self.queue.partitions.count { $0.topic == topic }
        if count > 0 {
          letters.append((delivery, PartitionAppend(topic: topic, partition: partition % count, records: [record])))
          continue
        }
        try self.refuse(delivery, "\(topic.debugDescription) is not a topic of the queue")
      }
      skipped.append(delivery)
    }
    try await self.skip(skipped)
    if !letters.isEmpty { try await self.send(letters[...]) }
  }

  private mutating func send(_ letters: ArraySlice<Letter>) async throws {
    let parts = Dictionary(grouping: letters.map(\.job)) { PartitionKey(topic: $0.topic, partition: $0.partition) }
      .map { PartitionAppend(topic: $0.key.topic, partition: $0.key.partition, records: $0.value.flatMap(\.records)) }
    do {
      try await self.client.acknowledge(letters.map { .accept($0.delivery) }, in: self.progress, appending: parts)
      self.tally.sent += letters.count
    } catch let error as QueueLockError {
      if error.isOutcomeUnknown { self.tally.uncounted += letters.count }
    } catch let error as ProgLogError where error.isOverQuota {
      try await Task.sleep(for: Self.wait)
      try await self.send(letters)
    } catch ProgLogError.server(let refusal) where refusal.code == "INVALID_ARGUMENT" {
      guard letters.count > 1 else {
        try self.refuse(letters[letters.startIndex].delivery, refusal.message)
        return try await self.skip(letters.map(\.delivery))
      }
      // The batch is too large, or one of its letters is invalid.
      try await self.send(letters.prefix(letters.count / 2))
      try await self.send(letters.dropFirst(letters.count / 2))
    }
  }

  private mutating func refuse(_ letter: QueueJob, _ cause: String) throws {
    guard self.skipsRefused else {
      throw CommandFailure("letter \(letter.label) cannot be sent back: \(cause): change that, or add --skip-refused")
    }
    self.tally.refused += 1
  }

  private func skip(_ letters: [QueueJob]) async throws {
    do { try await self.client.acknowledge(letters.map { .accept($0) }, in: self.progress) } catch is QueueLockError {
      // They are delivered again.
    }
  }

  private mutating func hold(_ letters: [QueueJob], _ isHeld: Bool) {
    for letter in letters {
      let partition = PartitionKey(topic: letter.topic, partition: letter.partition)
      self.held[partition, default: [:]][letter.offset] = isHeld ? QueueVerdict.release(letter) : nil
    }
  }

  /// This only saves the next run the wait for the locks, so failures do not matter.
  private func releaseHeld() async {
    let releases = self.held.values.flatMap(\.values)
    for start in stride(from: 0, to: releases.count, by: Self.batchSize) {
      do {
        try await self.client.acknowledge(Array(releases[start...].prefix(Self.batchSize)), in: self.progress)
      } catch {
        guard error is QueueLockError else { return }
      }
    }
  }
}
