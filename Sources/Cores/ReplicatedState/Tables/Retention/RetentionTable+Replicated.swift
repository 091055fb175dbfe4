package import LogFormat
package import NIOCore

/// docs/internals/formats.md has the layout.
extension RetentionTable: ReplicatedTable {
  package static let feature = Feature.holdsInLog
  package static let entryKind = BatchKind.retentionTable
  package static let sectionTag: UInt32 = 9
  /// The longest text, three bytes that say what is present, and eight numbers.
  package static let maximumEncodedBytes = 2 + Int(UInt16.max) + 3 + 8 * 8
  package static var storage: WritableKeyPath<DerivedState, Self> { \.retention }
  package static func stored(in state: DerivedState) -> Self { state.retention }

  package init(from buffer: inout ByteBuffer, of topics: TopicTable) throws(TopicFormatError) {
    try self.init(from: &buffer)
  }

  private init(from buffer: inout ByteBuffer) throws(TopicFormatError) {
    self.init()
    cluster = try buffer.readText()
    adoptedIn = Term(try buffer.readNumber())
    hold = try buffer.readHold()
    requestedIndex = LogIndex(try buffer.readNumber())
    requestedAt = try buffer.readOptionalTime()
    erasedIndex = LogIndex(try buffer.readNumber())
    erasedBefore = try buffer.readOptionalTime()
  }

  package func encode(into buffer: inout ByteBuffer) {
    buffer.writeText(cluster)
    buffer.writeInteger(adoptedIn.rawValue, endianness: .little)
    buffer.writeInteger(hold?.state.code ?? 0)
    if let hold { buffer.writeMultipleIntegers(hold.until, hold.term, hold.sequence, endianness: .little) }
    for (index, time) in [(requestedIndex, requestedAt), (erasedIndex, erasedBefore)] {
      buffer.writeMultipleIntegers(index.rawValue, UInt8(time == nil ? 0 : 1), endianness: .little)
      if let time { buffer.writeInteger(time.microseconds, endianness: .little) }
    }
  }

  package mutating func apply(_ change: RetentionTable, of entry: RecordBatch, to topics: inout TopicTable) {
    self = change
  }
}

extension RetentionTable: TableChange {
  package typealias Table = RetentionTable

  package init(decoding payload: ByteBuffer) throws(TopicFormatError) {
    var buffer = payload
    try self.init(from: &buffer)
    guard buffer.readableBytes == 0 else { throw .trailingBytes(buffer.readableBytes) }
  }

  package func encoded() -> ByteBuffer {
    var buffer = ByteBuffer()
    encode(into: &buffer)
    return buffer
  }
}

extension RetentionHold.State {
  /// 0 stands for no hold.
  fileprivate var code: UInt8 {
    switch self {
    case .restored: 1
    case .requested: 2
    case .resumed: 3
    case .outOfSpace: 4
    }
  }
}

extension ByteBuffer {
  fileprivate mutating func readHold() throws(TopicFormatError) -> RetentionHold? {
    let code: UInt8 = try readNumber()
    if code == 0 { return nil }
    guard let state = RetentionHold.State.allCases.first(where: { $0.code == code }) else {
      throw .invalid("a hold has state \(code)")
    }
    return RetentionHold(state, until: try readNumber(), term: try readNumber(), sequence: try readNumber())
  }

  fileprivate mutating func readOptionalTime() throws(TopicFormatError) -> Timestamp? {
    let isPresent: UInt8 = try readNumber()
    guard isPresent <= 1 else { throw .invalid("a time of erasure begins with \(isPresent)") }
    return isPresent == 0 ? nil : Timestamp(microseconds: try readNumber())
  }
}
