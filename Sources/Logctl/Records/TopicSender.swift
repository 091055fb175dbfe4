import Glibc
import ProgLogClient

/// Sends the input of `produce` to a topic, and chooses each record's partitions.
struct TopicSender: Sendable {
  /// The default of `logd --max-record-bytes`.
  private static let defaultRecordBytes = 1 << 20

  private let topic: String
  /// That of `--partition`.
  private let partition: Int?
  private let client: ProgLogClient
  private let producer: TopicProducer
  private var encoder: RecordEncoder
  private var locator: KeyLocator
  /// The topic that the first line names.
  private var source: String?
  private var hasAnnouncedSearch = false
  /// Set when more input arrives, because its tombstones may be meant for records that the locator has not seen.
  private var isLocatorBehind = true
  /// The topic has at least this many.
  private var knownPartitions = 0
  /// The records of the present input that the producer does not have yet.
  private var unsent: ArraySlice<(record: TopicRecord, partition: Int?)> = []

  init(
    _ options: TopicProduceOptions, _ encoder: RecordEncoder, _ client: ProgLogClient,
    _ configuration: ProducerConfiguration
  ) {
    self.topic = encoder.topic
    self.partition = options.partition.map { Int($0) }
    self.client = client
    self.producer = client.makeTopicProducer(configuration)
    self.encoder = encoder
    self.locator = KeyLocator(client, topic: encoder.topic, onlyKey: options.key.map { Array($0.utf8) })
  }

  /// If the input was printed from a topic, throws for a record that would be refused, and sends nothing.
  mutating func checkCopy(_ input: RecordInput) async throws {
    var records = input.makeAsyncIterator()
    var next = try await records.next()
    guard let first = next, let line = try await self.line(first), line.topic != nil || line.offset != nil else {
      return
    }
    let target = try? await self.client.topics([self.topic]).first
    let ownLimit = target?.config?["max.message.bytes"].flatMap { Int($0) }
    var acceptedBytes = ownLimit ?? Self.defaultRecordBytes
    var hashing = SourceHashing(partitions: (try? await self.client.partitionCount(of: self.topic)) ?? 1)
    while let input = next {
      if let line = try await self.line(input) {
        let record = line.record
        if self.partition == nil, let partition = line.partition { hashing.note(record.key, in: partition) }
        if record.key == nil, let target, target.cleanup.policy != .delete {
          throw CommandFailure(
            "line \(input.place.line) has no key, but topic \(self.topic) is compacted: choose another topic")
        }
        if record.byteCount > acceptedBytes {
          guard ownLimit == nil, await self.serversAccept(record) else {
            throw CommandFailure(
              "line \(input.place.line) is too large for topic \(self.topic), with \(record.byteCount) bytes: raise its "
                + "max.message.bytes with 'logctl topics alter --config'")
          }
          acceptedBytes = record.byteCount
        }
      }
      next = try await records.next()
    }
    guard let count = hashing.narrowerCount else { return }
    throw CommandFailure(
      "these keys were placed among \(count.counting("partition")), and topic \(self.topic) has more, so later records "
        + "of a key would go elsewhere: remove the field 'partition' to place them anew, or give --partition")
  }

  /// No call tells a producer the servers' limit on a record.
  private func serversAccept(_ record: TopicRecord) async -> Bool {
    let trial = PartitionAppend(
      topic: self.topic, partition: 0, expectedEnd: PartitionAppend.unreachableEnd, records: [record])
    do { try await self.client.append([trial]) } catch ProgLogError.server(let refusal) {
      return refusal.code != "RESOURCE_EXHAUSTED" && refusal.reason?.hasSuffix("_TOO_LARGE") != true
    } catch {
      // Sending the records shows any other problem.
    }
    return true
  }

  /// Sends records that were read together. If one is invalid, those before it are still sent.
  ///
  /// - Parameter sent: gets one promise for each partition that a record goes to.
  mutating func send(_ inputs: ArraySlice<InputRecord>, into sent: BoundedChannel<SentRecord>) async throws {
    self.isLocatorBehind = true
    self.unsent.reserveCapacity(inputs.count)
    for input in inputs {
      let next: JSONTopicRecord?
      do { next = try await self.line(input) } catch {
        try await self.sendUnsent(into: sent)
        throw error
      }
      guard let line = next else { continue }
      let partition = self.partition ?? line.partition
      guard partition == nil, line.record.value == nil, let key = line.record.key else {
        self.unsent.append((line.record, partition))
        continue
      }
      // The locator must know where the records before a tombstone have gone.
      try await self.sendUnsent(into: sent)
      if self.isLocatorBehind { try await self.catchUp(before: line.record) }
      for partition in self.locator.partitions(of: key) { self.unsent.append((line.record, partition)) }
    }
    try await self.sendUnsent(into: sent)
  }

  private mutating func sendUnsent(into sent: BoundedChannel<SentRecord>) async throws {
    while !self.unsent.isEmpty {
      let promises = try await self.producer.send(prefixOf: self.unsent, to: self.topic)
      for (item, promise) in zip(self.unsent, promises) { self.locator.note(item.record.key, in: promise.partition) }
      self.unsent.removeFirst(promises.count)
      try await sent.send(promises.map { SentRecord(acknowledgement: $0.acknowledgement, partition: $0.partition) })
    }
    self.unsent = []
  }

  private mutating func catchUp(before tombstone: TopicRecord) async throws {
    if !self.hasAnnouncedSearch, Terminal.isTerminal(STDERR_FILENO) {
      Terminal.complain("searching topic \(self.topic) for the keys to delete; --partition skips that")
    }
    self.hasAnnouncedSearch = true
    try await self.producer.flush()
    try await self.locator.catchUp(before: tombstone)
    self.isLocatorBehind = false
  }

  /// nil for a blank line between JSON values.
  private mutating func line(_ input: InputRecord) async throws -> JSONTopicRecord? {
    guard let line = try await self.encoder.record(input) else { return nil }
    self.source = self.source ?? line.topic
    if let source = self.source, let other = line.topic, other != source {
      throw CommandFailure(
        "line \(input.place.line) is from topic \(other), and earlier lines are from \(source): give one topic at a "
          + "time, or remove the field 'topic'")
    }
    guard self.partition == nil, let partition = line.partition, partition >= self.knownPartitions else { return line }
    let count = try await self.client.partitionCount(of: self.topic)
    guard partition < count else {
      throw CommandFailure(
        "line \(input.place.line) is for partition \(partition), but topic \(self.topic) has "
          + "\(count.counting("partition")): add partitions with 'logctl topics alter', or remove the field 'partition' "
          + "to place records by their keys")
    }
    self.knownPartitions = count
    return line
  }
}
