import LogFormat
package import NIOCore

/// Equal values have equal bytes: groups by their names, offsets by their partitions.
extension GroupTable {
  private static let headerBytes = 4
  package static let maximumEncodedBytes = headerBytes + StateLimits.largest.groupBytes
  /// The length of its name, its time, the length of its generation, and the number of its offsets.
  static let emptyGroupBytes = 2 + 8 + 4 + 4
  /// In the length of a group's generation: records follow it, each with a byte that says whether another does. Version 2 has none.
  private static let hasRecords: UInt32 = 1 << 31

  static func encodedBytes(of offsets: [PartitionNumber: CommittedOffset]) -> Int {
    offsets.values.reduce(4) { $0 + encodedBytes(of: $1) }
  }

  static func encodedBytes(of offset: CommittedOffset) -> Int { 4 + 8 + 4 + 2 + offset.metadata.utf8.count }

  static func encodedBytes(ofRecord record: (key: String, value: ByteBuffer)) -> Int {
    2 + record.key.utf8.count + 4 + record.value.readableBytes + 1
  }

  package func encode(into buffer: inout ByteBuffer) {
    buffer.writeInteger(UInt32(groups.count), endianness: .little)
    for (name, group) in groups.sorted(by: { $0.key < $1.key }) {
      buffer.writeText(name)
      let length = UInt32(group.generation.readableBytes) | (group.records.isEmpty ? 0 : Self.hasRecords)
      buffer.writeMultipleIntegers(group.changedAt.microseconds, length, endianness: .little)
      buffer.writeImmutableBuffer(group.generation)
      for (number, (key, value)) in group.records.sorted(by: { $0.key < $1.key }).enumerated() {
        buffer.writeText(key)
        buffer.writeBytes32(value)
        buffer.writeInteger(UInt8(number + 1 < group.records.count ? 1 : 0))
      }
      buffer.writeOffsets(group.offsets)
    }
  }

  package init(from buffer: inout ByteBuffer, limit: Int = StateLimits.version2.groupBytes) throws(TopicFormatError) {
    self.init()
    self.limit = limit
    var last: String?
    for _ in try buffer.readCount() {
      let name = try buffer.readText()
      guard last.map({ $0 < name }) ?? true else { throw .invalid("the groups are not in order") }
      last = name
      var group = Group()
      group.changedAt = Timestamp(microseconds: try buffer.readNumber())
      let length: UInt32 = try buffer.readNumber()
      guard let generation = buffer.readSlice(length: Int(length & ~Self.hasRecords)) else { throw .incomplete }
      let records = length & Self.hasRecords == 0 ? [:] : try Self.readRecords(from: &buffer)
      // A copy: a slice would keep the whole checkpoint alive.
      group.apply(.records(generation: ByteBuffer(bytes: generation.readableBytesView), records))
      apply(.offsets(try buffer.readOffsets()), to: &group)
      insert(group, named: name)
    }
    guard byteCount <= StateLimits.largest.groupBytes else { throw .invalid("the groups have \(byteCount) bytes") }
  }

  private static func readRecords(from buffer: inout ByteBuffer) throws(TopicFormatError) -> [String: ByteBuffer?] {
    var (records, last, more) = ([String: ByteBuffer?](), String?.none, UInt8(1))
    while more == 1 {
      let key = try buffer.readText()
      guard last.map({ $0 < key }) ?? true else { throw .invalid("the records of a group are not in order") }
      records[key] = try buffer.readBytes32()
      (last, more) = (key, try buffer.readNumber())
    }
    guard more == 0 else { throw .invalid("a record of a group ends with \(more)") }
    return records
  }
}

extension GroupChanges {
  private static let version: UInt8 = 1

  private enum Kind: UInt8 {
    case generation = 1
    case offsets = 2
    case forget = 3
    case delete = 4
    case records = 5
  }

  /// The version, the number of changes, and for each: the group's name, the kind, and what this kind has.
  package func encoded() -> ByteBuffer {
    var buffer = ByteBuffer()
    buffer.writeInteger(Self.version)
    buffer.writeInteger(UInt32(changes.count), endianness: .little)
    for (name, change) in changes {
      buffer.writeText(name)
      switch change {
      case .generation(let bytes):
        buffer.writeInteger(Kind.generation.rawValue)
        buffer.writeBytes32(bytes)
      case .offsets(let offsets):
        buffer.writeInteger(Kind.offsets.rawValue)
        buffer.writeOffsets(offsets)
      case .forget(let partitions):
        buffer.writeInteger(Kind.forget.rawValue)
        buffer.writeInteger(UInt32(partitions.count), endianness: .little)
        for partition in partitions { buffer.writeInteger(partition.rawValue, endianness: .little) }
      case .delete: buffer.writeInteger(Kind.delete.rawValue)
      case .records(let generation, let records):
        buffer.writeInteger(Kind.records.rawValue)
        buffer.writeBytes32(generation)
        buffer.writeList(records.sorted { $0.key < $1.key }) { buffer, record in
          buffer.writeText(record.key)
          buffer.writeInteger(UInt8(record.value == nil ? 0 : 1))
          if let value = record.value { buffer.writeBytes32(value) }
        }
      }
    }
    return buffer
  }

  package init(decoding source: ByteBuffer) throws(TopicFormatError) {
    var buffer = source
    guard let version = buffer.readInteger(as: UInt8.self) else { throw .incomplete }
    guard version == Self.version else { throw .unknownVersion(version) }
    guard let count = buffer.readInteger(endianness: .little, as: UInt32.self) else { throw .incomplete }
    changes = []
    for _ in 0..<count {
      let name = try buffer.readText()
      guard let number = buffer.readInteger(as: UInt8.self) else { throw .incomplete }
      guard let kind = Kind(rawValue: number) else { throw .unknownChange(kind: number) }
      changes.append((name, try Self.decode(kind, from: &buffer)))
    }
    guard buffer.readableBytes == 0 else { throw .trailingBytes(buffer.readableBytes) }
  }

  private static func decode(_ kind: Kind, from buffer: inout ByteBuffer) throws(TopicFormatError) -> GroupChange {
    switch kind {
    case .generation: return .generation(try buffer.readBytes32())
    case .offsets: return .offsets(try buffer.readOffsets())
    case .forget:
      guard let count = buffer.readInteger(endianness: .little, as: UInt32.self) else { throw .incomplete }
      var partitions: [PartitionNumber] = []
      for _ in 0..<count {
        guard let number = buffer.readInteger(endianness: .little, as: UInt32.self) else { throw .incomplete }
        partitions.append(PartitionNumber(number))
      }
      return .forget(partitions)
    case .delete: return .delete
    case .records:
      let generation = try buffer.readBytes32()
      var (records, last) = ([String: ByteBuffer?](), String?.none)
      for _ in try buffer.readCount() {
        let (key, isSet): (String, UInt8) = (try buffer.readText(), try buffer.readNumber())
        guard isSet <= 1, last.map({ $0 < key }) ?? true else { throw .invalid("a record of a group is out of order") }
        records[key] = .some(isSet == 0 ? nil : try buffer.readBytes32())
        last = key
      }
      return .records(generation: generation, records)
    }
  }
}
