import LogFormat
package import NIOCore

/// docs/internals/formats.md has the layouts.
extension MirrorTable {
  package static let maximumEncodedBytes =
    8 + 8 + 4
    + TopicTable.maximumPartitions
    * (TopicID.encodedBytes + MirrorSource.maximumEncodedBytes + 1 + 4 + MirroredPartition.encodedBytes)

  package func encode(into buffer: inout ByteBuffer) {
    buffer.writeMultipleIntegers(lastCopy.rawValue, lastPromotion.rawValue, endianness: .little)
    buffer.writeList(topics.sorted { $0.key < $1.key }) { buffer, element in
      element.key.encode(into: &buffer)
      element.value.source.encode(into: &buffer)
      buffer.writeInteger(UInt8(element.value.isPromoted ? 1 : 0))
      buffer.writeList(element.value.partitions) { $1.encode(into: &$0) }
    }
  }

  /// - Parameter table: of the same checkpoint.
  package init(from buffer: inout ByteBuffer, of table: TopicTable) throws(TopicFormatError) {
    (lastCopy, lastPromotion) = try (buffer.readOrdinal(), buffer.readOrdinal())
    var last: TopicID?
    for _ in try buffer.readCount() {
      let id = try TopicID(from: &buffer)
      guard last.map({ $0 < id }) ?? true else { throw .invalid("the mirrored topics are not in order") }
      var topic = MirroredTopic(source: try MirrorSource(from: &buffer))
      let flag: UInt8 = try buffer.readNumber()
      guard flag <= 1 else { throw .invalid("a mirrored topic has the unknown state \(flag)") }
      topic.isPromoted = flag == 1
      for _ in try buffer.readCount() { topic.partitions.append(try MirroredPartition(from: &buffer)) }
      guard let slot = table.topicIndex(of: id), topic.partitions.count <= table.topics[slot].partitions.count else {
        throw .invalid("the mirrored topic \(id) is not among the topics")
      }
      (topics[id], last) = (topic, id)
    }
  }
}

extension MirrorChange {
  private enum Kind: UInt8 {
    case declare = 1
    case advance = 2
    case promote = 3
  }

  /// The encoded size of an `advance` after the batches of an entry, including its kind and length.
  static let advanceBytes = 1 + 4 + 1 + TopicID.encodedBytes + 4 + 8 + MirroredPartition.encodedBytes

  package func encoded() -> ByteBuffer {
    var buffer = ByteBuffer()
    func begin(_ kind: Kind, _ id: TopicID) {
      buffer.writeInteger(kind.rawValue)
      id.encode(into: &buffer)
    }
    switch self {
    case .declare(let id, let source):
      begin(.declare, id)
      source.encode(into: &buffer)
    case .advance(let id, let index, let start, let progress):
      begin(.advance, id)
      buffer.writeMultipleIntegers(UInt32(index), start.rawValue, endianness: .little)
      progress.encode(into: &buffer)
    case .promote(let id): begin(.promote, id)
    }
    return buffer
  }

  package init(decoding source: ByteBuffer) throws(TopicFormatError) {
    var buffer = source
    let number: UInt8 = try buffer.readNumber()
    guard let kind = Kind(rawValue: number) else { throw .unknownChange(kind: number) }
    let id = try TopicID(from: &buffer)
    switch kind {
    case .declare: self = .declare(id, try MirrorSource(from: &buffer))
    case .advance:
      let (index, start): (UInt32, Offset) = try (buffer.readNumber(), buffer.readOrdinal())
      guard start.rawValue <= Int64.max else { throw .invalid("a mirrored partition starts at \(start)") }
      self = .advance(id, index: Int(index), start: start, try MirroredPartition(from: &buffer))
    case .promote: self = .promote(id)
    }
    guard buffer.readableBytes == 0 else { throw .trailingBytes(buffer.readableBytes) }
  }
}

extension MirrorSource {
  fileprivate static let maximumEncodedBytes = 3 * 2 + maximumNameBytes + 2 * maximumTextBytes + TopicID.encodedBytes

  fileprivate func encode(into buffer: inout ByteBuffer) {
    for text in [mirror, address, cluster] { buffer.writeText(text) }
    topic.encode(into: &buffer)
  }

  fileprivate init(from buffer: inout ByteBuffer) throws(TopicFormatError) {
    try self.init(
      mirror: buffer.readText(), address: buffer.readText(), cluster: buffer.readText(), topic: TopicID(from: &buffer))
    if let problem { throw .invalid(problem) }
  }
}

extension MirroredPartition {
  fileprivate static let encodedBytes = 4 + 8 + 1 + 8 + 8

  fileprivate func encode(into buffer: inout ByteBuffer) {
    buffer.writeMultipleIntegers(
      epoch, completeAt.microseconds, halt?.rawValue ?? 0, firstOffset.rawValue, promotedEnd.rawValue,
      endianness: .little)
  }

  fileprivate init(from buffer: inout ByteBuffer) throws(TopicFormatError) {
    try self.init(epoch: buffer.readNumber(), completeAt: buffer.readTime())
    let number: UInt8 = try buffer.readNumber()
    halt = MirrorHalt(rawValue: number)
    guard halt != nil || number == 0 else { throw .invalid("a mirror has halted for the unknown reason \(number)") }
    (firstOffset, promotedEnd) = try (buffer.readOrdinal(), buffer.readOrdinal())
  }
}
