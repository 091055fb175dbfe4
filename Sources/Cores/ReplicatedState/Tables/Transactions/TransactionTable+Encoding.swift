package import LogFormat
package import NIOCore

/// Equal values have equal bytes: every list is sorted by its keys. docs/internals/formats.md has the layout.
extension TransactionTable {
  /// The sessions; a partition, a horizon and a count for each partition; a producer, a count and a range for each abort.
  package static let maximumEncodedBytes =
    4 + StateLimits.largest.transactionBytes + 4 + 16 * TopicTable.maximumPartitions + 28 * maximumAborts
  /// In place of the first offset in a partition to which the transaction has not written.
  private static let unwritten = UInt64.max

  package func encode(into buffer: inout ByteBuffer) {
    buffer.writeList(sessions.sorted { $0.key < $1.key }.map(\.value)) { buffer, session in
      buffer.writeText(session.name)
      buffer.write(session.producer)
      buffer.write(session.previous)
      buffer.writeMultipleIntegers(
        session.timeoutMilliseconds, session.phase.rawValue, session.since.microseconds, endianness: .little)
      buffer.writeList(session.partitions.sorted()) { buffer, partition in
        let first = firstOffset(of: session.producer.id, in: partition)
        buffer.writeMultipleIntegers(partition.rawValue, first?.rawValue ?? Self.unwritten, endianness: .little)
      }
      buffer.writeGroupOffsets(session.offsets)
    }
    buffer.writeList(aborts.sorted { $0.key < $1.key }) { buffer, aborts in
      buffer.writeMultipleIntegers(aborts.key.rawValue, aborts.value.horizon.rawValue, endianness: .little)
      buffer.writeList(aborts.value.ranges.sorted { $0.key < $1.key }) { buffer, ranges in
        buffer.writeInteger(ranges.key, endianness: .little)
        buffer.writeList(ranges.value) {
          $0.writeMultipleIntegers($1.lowerBound.rawValue, $1.upperBound.rawValue, endianness: .little)
        }
      }
    }
  }

  package init(
    from buffer: inout ByteBuffer, limit: Int = StateLimits.version2.transactionBytes
  ) throws(TopicFormatError) {
    self.init()
    self.limit = limit
    for _ in try buffer.readCount() { try readSession(from: &buffer) }
    for _ in try buffer.readCount() { try readAborts(from: &buffer) }
    guard byteCount <= StateLimits.largest.transactionBytes, abortCount <= Self.maximumAborts else {
      throw .invalid("transactions have \(byteCount) bytes and \(abortCount) aborts")
    }
  }

  private mutating func readSession(from buffer: inout ByteBuffer) throws(TopicFormatError) {
    let (name, producer, previous) = (
      try buffer.readText(), try buffer.readProducer(), try buffer.readOptionalProducer()
    )
    guard sessions[name] == nil, session(of: producer.id) == nil else { throw .invalid("a producer is there twice") }
    let timeout: Int32 = try buffer.readNumber()
    guard let phase = Phase(rawValue: try buffer.readNumber()) else {
      throw .invalid("a transaction's phase is unknown")
    }
    var session = Session(
      name: name, producer: producer, previous: previous, timeoutMilliseconds: timeout, phase: phase,
      since: Timestamp(microseconds: try buffer.readNumber()))
    for _ in try buffer.readCount() {
      let (partition, first): (UInt32, UInt64) = (try buffer.readNumber(), try buffer.readNumber())
      session.partitions.insert(PartitionNumber(partition))
      if first != Self.unwritten { firstOffsets[PartitionNumber(partition), default: [:]][producer.id] = Offset(first) }
    }
    session.offsets = try buffer.readGroupOffsets()
    store(session)
  }

  private mutating func readAborts(from buffer: inout ByteBuffer) throws(TopicFormatError) {
    let (partition, horizon): (UInt32, UInt64) = (try buffer.readNumber(), try buffer.readNumber())
    var read = Aborts(horizon: Offset(horizon))
    for _ in try buffer.readCount() {
      let producer: Int64 = try buffer.readNumber()
      for _ in try buffer.readCount() {
        let (first, end): (UInt64, UInt64) = (try buffer.readNumber(), try buffer.readNumber())
        guard first < end, read.ranges[producer]?.last?.upperBound.rawValue ?? 0 <= first else {
          throw .invalid("the aborts of partition number \(partition) are not in order")
        }
        read.ranges[producer, default: []].append(Offset(first)..<Offset(end))
      }
    }
    guard aborts.updateValue(read, forKey: PartitionNumber(partition)) == nil else {
      throw .invalid("the aborts of partition number \(partition) are there twice")
    }
    abortCount += read.count
  }
}

extension TransactionTable.Session {
  /// The name's length, two producers, timeout, phase, time, and two counts.
  private static let fixedBytes = 2 + 10 + 10 + 4 + 1 + 8 + 4 + 4
  /// Its number and the first offset.
  private static let partitionBytes = 4 + 8

  var encodedBytes: Int {
    offsets.reduce(Self.fixedBytes + name.utf8.count + Self.partitionBytes * partitions.count) {
      $0 + 2 + $1.key.utf8.count + GroupTable.encodedBytes(of: $1.value)
    }
  }
}

extension TransactionChange {
  private static let version: UInt8 = 1

  private enum Kind: UInt8 {
    case nothing = 0
    case start = 1
    case add = 2
    case commit = 3
    case abort = 4
    case forget = 5
    case advanceAfterCommit = 6
    case advanceAfterAbort = 7
  }

  package func encoded() -> ByteBuffer {
    var buffer = ByteBuffer(integer: Self.version)
    switch self {
    case .none: buffer.writeInteger(Kind.nothing.rawValue)
    case .start(let name, let producer, let previous, let timeout):
      buffer.writeInteger(Kind.start.rawValue)
      buffer.writeText(name)
      buffer.write(producer)
      buffer.write(previous)
      buffer.writeInteger(timeout, endianness: .little)
    case .add(let name, let partitions, let offsets):
      buffer.writeInteger(Kind.add.rawValue)
      buffer.writeText(name)
      buffer.writeList(partitions.sorted()) { $0.writeInteger($1.rawValue, endianness: .little) }
      buffer.writeGroupOffsets(offsets)
    case .end(let marker):
      buffer.writeInteger((marker.commits ? Kind.commit : .abort).rawValue)
      buffer.write(marker.producer)
    case .forget(let name):
      buffer.writeInteger(Kind.forget.rawValue)
      buffer.writeText(name)
    case .advance(let name, let producer, let previous, let committed):
      buffer.writeInteger((committed ? Kind.advanceAfterCommit : .advanceAfterAbort).rawValue)
      buffer.writeText(name)
      buffer.write(producer)
      buffer.write(previous)
    }
    return buffer
  }

  package init(decoding source: ByteBuffer) throws(TopicFormatError) {
    var buffer = source
    let (version, number): (UInt8, UInt8) = (try buffer.readNumber(), try buffer.readNumber())
    guard version == Self.version else { throw .unknownVersion(version) }
    guard let kind = Kind(rawValue: number) else { throw .unknownChange(kind: number) }
    switch kind {
    case .nothing: self = .none
    case .start:
      self = .start(
        name: try buffer.readText(), try buffer.readProducer(), previous: try buffer.readOptionalProducer(),
        timeoutMilliseconds: try buffer.readNumber())
    case .add:
      let name = try buffer.readText()
      var partitions: Set<PartitionNumber> = []
      for _ in try buffer.readCount() { partitions.insert(PartitionNumber(try buffer.readNumber())) }
      self = .add(name: name, partitions: partitions, offsets: try buffer.readGroupOffsets())
    case .commit, .abort: self = .end(TransactionMarker(producer: try buffer.readProducer(), commits: kind == .commit))
    case .forget: self = .forget(name: try buffer.readText())
    case .advanceAfterCommit, .advanceAfterAbort:
      self = .advance(
        name: try buffer.readText(), try buffer.readProducer(), previous: try buffer.readProducer(),
        committed: kind == .advanceAfterCommit)
    }
    guard buffer.readableBytes == 0 else { throw .trailingBytes(buffer.readableBytes) }
  }
}

extension RecordBatch {
  package static func transactionChange(_ change: TransactionChange, timestamp: Timestamp) -> RecordBatch {
    RecordBatch(kind: .transactionChange, payload: change.encoded(), timestamp: timestamp)
  }

  /// The change in a batch of kind `transactionChange`; nil for any other, and for one that a later version wrote.
  var transactionChange: TransactionChange? {
    kind == .transactionChange ? try? TransactionChange(decoding: payload) : nil
  }
}

extension ByteBuffer {
  fileprivate mutating func write(_ producer: ProducerEpoch?) {
    writeMultipleIntegers(producer?.id ?? -1, producer?.epoch ?? -1, endianness: .little)
  }

  fileprivate mutating func readOptionalProducer() throws(TopicFormatError) -> ProducerEpoch? {
    let producer = ProducerEpoch(id: try readNumber(), epoch: try readNumber())
    return producer.id < 0 || producer.epoch < 0 ? nil : producer
  }

  fileprivate mutating func readProducer() throws(TopicFormatError) -> ProducerEpoch {
    guard let producer = try readOptionalProducer() else { throw .invalid("a transaction has no producer") }
    return producer
  }

  fileprivate mutating func writeGroupOffsets(_ groups: [String: TransactionTable.Offsets]) {
    writeList(groups.sorted { $0.key < $1.key }) { buffer, group in
      buffer.writeText(group.key)
      buffer.writeOffsets(group.value)
    }
  }

  fileprivate mutating func readGroupOffsets() throws(TopicFormatError) -> [String: TransactionTable.Offsets] {
    var groups: [String: TransactionTable.Offsets] = [:]
    for _ in try readCount() {
      let name = try readText()
      groups[name] = try readOffsets()
    }
    return groups
  }
}
