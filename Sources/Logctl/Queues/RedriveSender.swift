import ProgLogClient

/// Sends the jobs of locked dead letters back, each in the entry that accepts its letter.
struct RedriveSender {
  struct Tally {
    var sent = 0
    /// The answers for these letters were lost. Those that were not sent are delivered again.
    var uncounted = 0
    var withoutCopy = 0
    var compacted = 0
    var foreign = 0
    var refused = 0

    func print() throws {
      try Terminal.say("sent \(self.sent.counting("dead letter")) back")
      if self.uncounted > 0 { Terminal.complain("an answer was lost, so up to \(self.uncounted) more were sent") }
      let skipped = [
        (self.withoutCopy, "without a copy of the job; the headers have the original's offset"),
        (self.compacted, "for jobs that their compacted topic does not have any more"),
        (self.foreign, "that this queue did not write"), (self.refused, "that cannot be sent back"),
      ]
      for (count, reason) in skipped where count > 0 {
        Terminal.complain("skipped \(count.counting("letter")) \(reason)")
      }
    }
  }

  private typealias Item = (delivery: QueueJob, letter: DeadLetter)

  private let client: ProgLogClient
  private let queue: QueueDescription
  private let progress: String
  private let mode: RedriveMode
  private let skipsRefused: Bool
  private let compactedTopics: Set<String>
  private(set) var tally = Tally()

  /// - Parameter queue: described after the last letter to send was written, so that its partitions include all their jobs.
  init(to queue: QueueDescription, mode: RedriveMode, skipsRefused: Bool, _ client: ProgLogClient) async throws {
    let names = queue.topics.filter { $0 != logTopic }
    let topics = names.isEmpty ? [] : try await client.topics(names)
    self.client = client
    self.queue = queue
    self.progress = Redrive.progressQueue(of: queue.name)
    self.mode = mode
    self.skipsRefused = skipsRefused
    self.compactedTopics = Set(topics.filter { $0.cleanup.policy != .delete }.map(\.name))
  }

  /// Sends or skips letters until the deadline, and at least one. The others stay locked.
  mutating func send(_ deliveries: [QueueJob], until deadline: ContinuousClock.Instant) async throws {
    var byPartition: [Redrive.PartitionKey: [Item]] = [:]
    var foreign: [QueueJob] = []
    for delivery in deliveries {
      guard let letter = DeadLetter(delivery.record, queue: self.queue.name) else {
        foreign.append(delivery)
        continue
      }
      byPartition[.init(topic: letter.topic, partition: letter.partition), default: []].append((delivery, letter))
    }
    try await self.skip(foreign, as: \.foreign)
    for (place, items) in byPartition.sorted(by: { $0.value[0].delivery.offset < $1.value[0].delivery.offset }) {
      try await self.send(items, to: place, until: deadline)
      if .now >= deadline { return }
    }
  }

  private mutating func send(
    _ items: [Item], to place: Redrive.PartitionKey, until deadline: ContinuousClock.Instant
  ) async throws {
    // Whoever may produce to the dead-letter topic must not reach other topics with our rights.
    let partitions = self.queue.partitions.filter { $0.topic == place.topic }
    guard !partitions.isEmpty else {
      return try await self.refuse(items, "\(place.topic.debugDescription) is not a topic of the queue: change that")
    }
    let end = partitions.first { $0.partition == place.partition }?.endOffset ?? 0
    var finder = RecordFinder(self.client, topic: place.topic, partition: place.partition, end: end)
    var actions: [RedriveMode.Action: [Item]] = [:]
    for item in items.sorted(by: { $0.letter.offset ?? 0 < $1.letter.offset ?? 0 }) {
      var original: TopicRecord?
      if self.mode != .append, let offset = item.letter.offset { original = try await finder.record(at: offset) }
      let action = self.mode.action(
        isInTopic: original.map(item.letter.isAbout) == true, hasCopy: item.letter.copy != nil,
        isCompacted: self.compactedTopics.contains(place.topic))
      actions[action, default: []].append(item)
      if .now >= deadline { break }
    }
    if actions[.refuseCompacted] != nil {
      throw CommandFailure(
        "topic \(place.topic) is compacted, so an old job would replace the newer value of its key: leave out --append")
    }
    try await self.skip(actions[.skipCompacted, default: []].map(\.delivery), as: \.compacted)
    try await self.skip(actions[.skipWithoutCopy, default: []].map(\.delivery), as: \.withoutCopy)
    try await self.write(actions[.requeue, default: []][...]) { [client, progress, queue] verdicts, letters in
      try await client.acknowledge(
        verdicts, in: progress, requeuing: letters.compactMap(\.offset), topic: place.topic, partition: place.partition,
        target: queue.name)
    }
    try await self.write(actions[.append, default: []][...]) { [client, progress] verdicts, letters in
      let part = PartitionAppend(
        topic: place.topic, partition: place.partition % partitions.count, records: letters.compactMap(\.copy))
      try await client.acknowledge(verdicts, in: progress, appending: [part])
    }
    try await self.refuse(
      actions[.refuseMissing, default: []],
      "topic \(place.topic) does not have its job any more: add --append-missing to append it for all readers")
  }

  private mutating func write(
    _ items: ArraySlice<Item>, _ call: ([QueueVerdict], [DeadLetter]) async throws -> Void
  ) async throws {
    guard !items.isEmpty else { return }
    do {
      try await call(items.map { .accept($0.delivery) }, items.map(\.letter))
      self.tally.sent += items.count
    } catch let error as QueueLockError {
      if error.isOutcomeUnknown { self.tally.uncounted += items.count }
    } catch let error as ProgLogError where error.isOverQuota {
      try await Task.sleep(for: Redrive.wait)
      try await self.write(items, call)
    } catch ProgLogError.server(let refusal) where refusal.code == "UNIMPLEMENTED" {
      let alternative = self.compactedTopics.isEmpty ? ", or add --append" : ""
      throw CommandFailure("the leader's release can only append jobs to their topic: upgrade it\(alternative)")
    } catch ProgLogError.server(let refusal) where refusal.code == "INVALID_ARGUMENT" {
      guard items.count > 1 else { return try await self.refuse(Array(items), "\(refusal.message): change that") }
      // The batch is too large, or one of its letters is invalid.
      try await self.write(items.prefix(items.count / 2), call)
      try await self.write(items.dropFirst(items.count / 2), call)
    }
  }

  private mutating func refuse(_ items: [Item], _ advice: String) async throws {
    if let first = items.first, !self.skipsRefused {
      throw CommandFailure("letter \(first.delivery.label) cannot be sent back: \(advice), or add --skip-refused")
    }
    try await self.skip(items.map(\.delivery), as: \.refused)
  }

  private mutating func skip(_ letters: [QueueJob], as count: WritableKeyPath<Tally, Int>) async throws {
    do {
      try await self.client.acknowledge(letters.map { .accept($0) }, in: self.progress)
      self.tally[keyPath: count] += letters.count
    } catch let error as QueueLockError {
      // The letters that it names are delivered again.
      self.tally[keyPath: count] += letters.count - error.receipts.count
    }
  }
}
