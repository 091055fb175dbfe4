package import NIOCore

/// Equal values have equal bytes: groups by their names, offsets by their partitions.
extension GroupTable {
  private static let headerBytes = 4
  package static let maximumEncodedBytes = headerBytes + maximumBytes

  static func encodedBytes(of group: Group, named name: String) -> Int {
    2 + name.utf8.count + 8 + 4 + group.generation.readableBytes + encodedBytes(of: group.offsets)
  }

  static func encodedBytes(of offsets: [PartitionNumber: CommittedOffset]) -> Int {
    offsets.values.reduce(4) { $0 + offsetBytes + $1.metadata.utf8.count }
  }

  private static let offsetBytes = 4 + 8 + 4 + 2

  package func encode(into buffer: inout ByteBuffer) {
    buffer.writeInteger(UInt32(groups.count), endianness: .little)
    for (name, group) in groups.sorted(by: { $0.key < $1.key }) {
      buffer.writeText(name)
      buffer.writeInteger(group.changedAt.microseconds, endianness: .little)
      buffer.writeBytes32(group.generation)
      buffer.writeOffsets(group.offsets)
    }
  }

  package init(from buffer: inout ByteBuffer) throws(TopicFormatError) {
    guard let count = buffer.readInteger(endianness: .little, as: UInt32.self) else { throw .incomplete }
    self.init()
    var last: String?
    for _ in 0..<count {
      let name = try buffer.readText()
      guard last.map({ $0 < name }) ?? true else { throw .invalid("the groups are not in order") }
      last = name
      guard let time = buffer.readInteger(endianness: .little, as: Int64.self) else { throw .incomplete }
      let group = Group(
        generation: try buffer.readBytes32(), offsets: try buffer.readOffsets(),
        changedAt: Timestamp(microseconds: time))
      insert(group, named: name)
    }
    guard byteCount <= Self.maximumBytes else { throw .invalid("the groups have \(byteCount) bytes") }
  }
}

extension GroupChanges {
  private static let version: UInt8 = 1

  private enum Kind: UInt8 {
    case generation = 1
    case offsets = 2
    case forget = 3
    case delete = 4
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
    }
  }
}
