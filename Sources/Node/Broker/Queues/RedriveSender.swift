import GroupProtocols
import LogFormat
import NIOCore
import ReplicaInterface
import ReplicatedState

/// Sends the jobs of locked dead letters back, each in the entry that accepts its letter.
struct RedriveSender {
  private typealias Item = (delivery: ReceivedRecords.Item, letter: DeadLetter)
  private typealias Done = (Result<Void, BrokerError>) -> Void

  /// A read is small, because the next job may be far away.
  private static let readBytes = 64 << 10

  let redrive: Redrive
  private(set) var result = RedriveResult()
  /// Looking for jobs in object storage can be slow, and must leave time to acknowledge within the locks.
  private let deadline = ContinuousClock.now + .milliseconds(Redrive.lockMilliseconds / 2)

  init(redrive: Redrive) { self.redrive = redrive }

  /// Sends or skips letters until the deadline, and at least one. The others stay locked.
  mutating func send(_ deliveries: [ReceivedRecords.Item]) async throws {
    var byPartition: [PartitionName: [Item]] = [:]
    var foreign: [ReceivedRecords.Item] = []
    for delivery in deliveries {
      guard let letter = DeadLetter(delivery.record, queue: redrive.name) else {
        foreign.append(delivery)
        continue
      }
      byPartition[PartitionName(topic: letter.topic, index: letter.partition), default: []].append((delivery, letter))
    }
    try await skip(foreign, as: \.foreign)
    for (place, items) in byPartition.sorted(by: { $0.value[0].delivery.offset < $1.value[0].delivery.offset }) {
      try await send(items, to: place)
      if .now >= deadline { return }
    }
  }

  private mutating func send(_ items: [Item], to place: PartitionName) async throws {
    // Whoever may produce to the dead-letter topic must not reach other topics with the caller's rights.
    guard let source = try await source(named: place.topic) else {
      return try await refuse(
        items,
        "\(place.topic.prefix(TopicName.maximumLength).debugDescription) is not a topic of the queue: change that")
    }
    let actions = try await sort(items, of: place.index, in: source)
    if actions[.refuseCompacted] != nil {
      throw BrokerError.invalid(
        "topic \(place.topic) is compacted, so an old job would replace the newer value of its key: do not append")
    }
    try await skip(actions[.skipCompacted, default: []].map(\.delivery), as: \.compacted)
    try await skip(actions[.skipWithoutCopy, default: []].map(\.delivery), as: \.withoutCopy)
    try await write(actions[.requeue, default: []][...]) { [name = redrive.name] queue, verdicts, letters, done in
      let requeue = Requeue(queue: name, partition: place, offsets: letters.compactMap(\.offset))
      queue.acknowledge(verdicts, requeuing: requeue) { done($0.map { .failure($0) } ?? .success(())) }
    }
    try await write(actions[.append, default: []][...]) { queue, verdicts, letters, done in
      var records = letters.compactMap(\.copy)
      for index in records.indices { records[index].timestamp = queue.log.environment.time }
      let target = PartitionName(topic: place.topic, index: place.index % source.partitions.count)
      queue.acknowledge(verdicts, appending: [.init(target, records: records)]) { done($0.map { _ in }) }
    }
    try await refuse(
      actions[.refuseMissing, default: []],
      "topic \(place.topic) does not have its job any more: append a copy, which every queue and consumer of the topic "
        + "gets as a new record (--append-missing)")
  }

  private func source(named name: String) async throws -> CatalogTopic? {
    try await redrive.queues.perform(on: redrive.name, for: redrive.caller) { queue, done in
      guard let topic = queue.topics.first(where: { $0.name.rawValue == name }) else { return done(.success(nil)) }
      try queue.gate.permit(.readTopic, on: name, to: queue.caller)
      done(.success(topic))
    }
  }

  private func sort(
    _ items: [Item], of index: Int, in source: CatalogTopic
  ) async throws -> [RedriveMode.Action: [Item]] {
    let mode = redrive.request.mode
    var actions: [RedriveMode.Action: [Item]] = [:]
    var window: QueueWindow?
    for item in items.sorted(by: { $0.letter.offset ?? Offset(0) < $1.letter.offset ?? Offset(0) }) {
      var original: TopicRecord?
      if mode != .append, let offset = item.letter.offset, index < source.partitions.count {
        if window?.layout.offsets.contains(offset) != true {
          window = try await read(source.partitions[index], from: offset)
        }
        original = window?.items(in: Range(only: offset)).first?.record
      }
      // Partitions are numbered in the order of their creation.
      let isOlder = source.partitions[0] < item.delivery.receipt.partition
      let action = mode.action(
        isInTopic: original.map { item.letter.isAbout($0, isInOlderTopic: isOlder) } == true,
        hasCopy: item.letter.copy != nil,
        isCompacted: source.settings.needsKeys)
      actions[action, default: []].append(item)
      if .now >= deadline { break }
    }
    return actions
  }

  /// Returns nil if the partition does not have the offset.
  private func read(_ number: PartitionNumber, from offset: Offset) async throws -> QueueWindow? {
    let loop = redrive.queues.log.environment.eventLoop
    return try await loop.flatSubmit { [redrive] () -> EventLoopFuture<QueueWindow?> in
      redrive.queues.catalog.window(of: number, from: offset, maximumBytes: Self.readBytes, for: redrive.caller.user)
    }.flatMapErrorThrowing { throw BrokerError(reading: offset, $0) }.get()
  }

  private mutating func write(
    _ items: ArraySlice<Item>,
    _ call: @escaping @Sendable (QueueHandle, [ReceiptVerdict], [DeadLetter], @escaping Done) -> Void
  ) async throws {
    guard !items.isEmpty else { return }
    let verdicts = items.map { ReceiptVerdict($0.delivery.receipt, .accept) }
    do {
      try await redrive.withProgress { call($0, verdicts, items.map(\.letter), $1) }
      result.sent += items.count
    } catch let error as BrokerError {
      switch error {
      // The next step gets these letters again, and sees which jobs retention has removed meanwhile.
      case .queue(.lockEnded), .outOfRange: return
      case .invalid, .valuesOnly, .reservedTopic, .batch, .notWritten(.recordTooLarge), .notWritten(.batchTooLarge),
        .notWritten(.invalidBatch):
        guard items.count > 1 else { return try await refuse(Array(items), "\(error): change that") }
        try await write(items.prefix(items.count / 2), call)
        try await write(items.dropFirst(items.count / 2), call)
      default: throw error
      }
    }
  }

  private mutating func refuse(_ items: [Item], _ advice: String) async throws {
    if let first = items.first?.delivery, !redrive.request.skipsRefused {
      throw BrokerError.invalid(
        "letter \(first.partition.topic)/\(first.partition.index)@\(first.offset) cannot be sent back: \(advice), or skip it (--skip-refused)"
      )
    }
    try await skip(items.map(\.delivery), as: \.refused)
  }

  private mutating func skip(
    _ letters: [ReceivedRecords.Item], as count: WritableKeyPath<RedriveResult, Int>
  ) async throws {
    guard !letters.isEmpty else { return }
    let areForeign = count == \.foreign
    try await redrive.withProgress { (queue, done: @escaping Done) in
      queue.noteUnsent(letters.map(\.receipt), areForeign: areForeign) { done($0.map { .failure($0) } ?? .success(())) }
    }
    let verdicts = letters.map { ReceiptVerdict($0.receipt, .accept) }
    let ended: [Int] = try await redrive.withProgress { $0.acknowledgeUnchecked(verdicts, completion: $1) }
    result[keyPath: count] += letters.count - ended.count
  }
}
