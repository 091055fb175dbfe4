package import LogFormat
package import NIOCore

/// A table that follows from the entries of the log. Checkpoints, snapshots, backups and replicas handle it without knowing it.
///
/// CONTRIBUTING.md shows how to add one.
package protocol ReplicatedTable: Hashable, Sendable {
  associatedtype Change: TableChange where Change.Table == Self

  /// A cluster without this feature ignores the table's entries, and has no section for it.
  static var feature: Feature { get }
  static var entryKind: BatchKind { get }
  /// The tag of the table's section in a checkpoint.
  static var sectionTag: UInt32 { get }
  /// The size of the largest section. ``apply(_:of:to:)`` must keep the table within it.
  static var maximumEncodedBytes: Int { get }
  /// The approximate encoded size of a table that grows with the number of clients. Such a table may be kept in a state file
  /// instead of in every segment. nil for a table that every checkpoint has.
  static var largeBytes: (@Sendable (Self) -> Int)? { get }
  /// Whether a change of the table can move the offsets of partitions. If so, each change wakes all readers.
  static var movesOffsets: Bool { get }
  static var storage: WritableKeyPath<DerivedState, Self> { get }
  /// Reads ``storage``. The key path would copy all the other tables too, and requests ask for each batch.
  static func stored(in state: DerivedState) -> Self

  init()
  /// - Parameter topics: from the same checkpoint.
  init(from buffer: inout ByteBuffer, of topics: TopicTable) throws(TopicFormatError)
  /// Equal tables must have equal bytes.
  func encode(into buffer: inout ByteBuffer)

  /// Every replica must get the same result, so the only clock is the entry's. A change that does not fit changes nothing.
  mutating func apply(_ change: Change, of entry: RecordBatch, to topics: inout TopicTable)
  /// Forgets the rows of topics that were purged.
  mutating func removeDeleted(from topics: TopicTable)
}

extension ReplicatedTable {
  package static var largeBytes: (@Sendable (Self) -> Int)? { nil }
  package static var movesOffsets: Bool { true }
  package mutating func removeDeleted(from topics: TopicTable) {}

  static func decodeChange(_ payload: ByteBuffer) throws(TopicFormatError) -> any TableChange {
    try Change(decoding: payload)
  }
}

/// The payload of a table's entries.
package protocol TableChange: Hashable, Sendable {
  associatedtype Table: ReplicatedTable where Table.Change == Self

  init(decoding payload: ByteBuffer) throws(TopicFormatError)
  func encoded() -> ByteBuffer
}

extension TableChange {
  var entryKind: BatchKind { Table.entryKind }

  var payload: ByteBuffer {
    guard Table.entryKind == .tagged else { return encoded() }
    var buffer = ByteBuffer(integer: Table.sectionTag, endianness: .little)
    buffer.writeImmutableBuffer(encoded())
    return buffer
  }
}

/// A change of any table, with the equality that an existential lacks.
package struct AnyTableChange: Hashable, Sendable {
  let base: any TableChange

  package init(base: any TableChange) { self.base = base }

  package static func == (left: Self, right: Self) -> Bool { AnyHashable(left.base) == AnyHashable(right.base) }
  package func hash(into hasher: inout Hasher) { hasher.combine(base) }
}
