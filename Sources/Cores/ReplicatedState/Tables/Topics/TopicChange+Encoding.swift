import LogFormat
package import NIOCore

extension TopicChange {
  private static let version: UInt8 = 1

  private enum Kind: UInt8 {
    case create = 1
    case alter = 2
    case delete = 3
    case moveStarts = 4
    case softDelete = 5
    case undelete = 6
  }

  // Flags for the fields that are present in a change of kind `alter`.
  private static let hasPartitions: UInt8 = 1
  private static let hasSettings: UInt8 = 2

  private static let startBytes = 4 + 8
  /// The starts of all partitions: 768 KiB.
  package static let maximumEncodedBytes = 2 + 8 + 8 + 4 + TopicTable.maximumPartitions * startBytes

  /// The version, the kind, and what this kind has. A number of partitions that does not fit 32 bits, which the table refuses,
  /// becomes another one that it refuses too.
  package func encoded() -> ByteBuffer {
    var buffer = ByteBuffer()
    func begin(_ kind: Kind) { buffer.writeMultipleIntegers(Self.version, kind.rawValue) }
    switch self {
    case .create(let id, let name, let partitions, let settings):
      begin(.create)
      id.encode(into: &buffer)
      name.encode(into: &buffer)
      buffer.writeInteger(UInt32(clamping: partitions), endianness: .little)
      settings.encode(into: &buffer)
    case .alter(let id, let partitions, let settings):
      begin(.alter)
      id.encode(into: &buffer)
      buffer.writeInteger(UInt8(partitions == nil ? 0 : Self.hasPartitions) | (settings == nil ? 0 : Self.hasSettings))
      if let partitions { buffer.writeInteger(UInt32(clamping: partitions), endianness: .little) }
      settings?.encode(into: &buffer)
    case .delete(let id):
      begin(.delete)
      id.encode(into: &buffer)
    case .softDelete(let id):
      begin(.softDelete)
      id.encode(into: &buffer)
    case .undelete(let id, let name):
      begin(.undelete)
      id.encode(into: &buffer)
      name.encode(into: &buffer)
    case .moveStarts(let log, let index, let starts):
      begin(.moveStarts)
      buffer.writeMultipleIntegers(log.rawValue, index.rawValue, UInt32(starts.count), endianness: .little)
      // In order, so that equal changes have equal bytes.
      for (number, start) in starts.sorted(by: { $0.key < $1.key }) {
        buffer.writeMultipleIntegers(number.rawValue, start.rawValue, endianness: .little)
      }
    }
    return buffer
  }

  package init(decoding source: ByteBuffer) throws(TopicFormatError) {
    var buffer = source
    guard let version = buffer.readInteger(as: UInt8.self) else { throw .incomplete }
    guard version == Self.version else { throw .unknownVersion(version) }
    guard let number = buffer.readInteger(as: UInt8.self) else { throw .incomplete }
    guard let kind = Kind(rawValue: number) else { throw .unknownChange(kind: number) }
    self = try Self.decode(kind, from: &buffer)
    guard buffer.readableBytes == 0 else { throw .trailingBytes(buffer.readableBytes) }
  }

  private static func decode(_ kind: Kind, from buffer: inout ByteBuffer) throws(TopicFormatError) -> TopicChange {
    switch kind {
    case .create:
      let id = try TopicID(from: &buffer)
      let name = try TopicName(from: &buffer)
      guard let partitions = buffer.readInteger(endianness: .little, as: UInt32.self) else { throw .incomplete }
      return .create(id: id, name: name, partitions: Int(partitions), settings: try TopicSettings(from: &buffer))
    case .alter:
      let id = try TopicID(from: &buffer)
      guard let parts = buffer.readInteger(as: UInt8.self) else { throw .incomplete }
      guard parts <= hasPartitions | hasSettings else { throw .invalid("a topic is altered in parts \(parts)") }
      var partitions: Int?
      if parts & hasPartitions != 0 {
        guard let count = buffer.readInteger(endianness: .little, as: UInt32.self) else { throw .incomplete }
        partitions = Int(count)
      }
      return .alter(
        id: id, partitions: partitions, settings: parts & hasSettings == 0 ? nil : try TopicSettings(from: &buffer))
    case .delete: return .delete(id: try TopicID(from: &buffer))
    case .softDelete: return .softDelete(id: try TopicID(from: &buffer))
    case .undelete: return .undelete(id: try TopicID(from: &buffer), name: try TopicName(from: &buffer))
    case .moveStarts: return try decodeStarts(from: &buffer)
    }
  }

  private static func decodeStarts(from buffer: inout ByteBuffer) throws(TopicFormatError) -> TopicChange {
    guard
      let (log, index, count) = buffer.readMultipleIntegers(endianness: .little, as: (UInt64, UInt64, UInt32).self)
    else { throw .incomplete }
    guard count <= TopicTable.maximumPartitions else { throw .invalid("\(count) starts of partitions") }
    var starts = [PartitionNumber: Offset](minimumCapacity: min(Int(count), buffer.readableBytes))
    var last = PartitionNumber.log
    for _ in 0..<count {
      guard let (rawNumber, start) = buffer.readMultipleIntegers(endianness: .little, as: (UInt32, UInt64).self)
      else { throw .incomplete }
      let number = PartitionNumber(rawNumber)
      guard number > last else { throw .invalid("the start of partition number \(number) follows that of \(last)") }
      starts[number] = Offset(start)
      last = number
    }
    return .moveStarts(log: Offset(log), index: LogIndex(index), partitions: starts)
  }
}
