package import LogFormat
package import NIOCore

/// docs/internals/formats.md has the layout.
extension SchemaTable: ReplicatedTable {
  package static let feature = Feature.schemas
  package static let entryKind = BatchKind.tagged
  package static let sectionTag: UInt32 = 13
  /// The count of the list and the counter of IDs are not charged.
  package static let maximumEncodedBytes = capacityBytes + 4 + 5
  package static var largeBytes: (@Sendable (Self) -> Int)? { { $0.byteCount } }
  package static let movesOffsets = false
  package static var storage: WritableKeyPath<DerivedState, Self> { \.schemas }
  package static func stored(in state: DerivedState) -> Self { state.schemas }

  package mutating func apply(_ change: SchemaChanges, of entry: RecordBatch, to topics: inout TopicTable) {
    apply(whole: change.changes)
  }

  /// The section is the list of changes that builds the table.
  package func encode(into buffer: inout ByteBuffer) {
    var changes = definitions.sorted { $0.key < $1.key }.map { SchemaChange.define($0.key, $0.value) }
    for name in names {
      let subject = self[name]
      changes += subject.versions.map { .add(SubjectVersion(name, $0.number), $0.id, team: $0.team) }
      let hidden = subject.versions.filter(\.isHidden).map(\.number)
      if !hidden.isEmpty { changes.append(.hide(name, hidden)) }
      if subject.settings != SchemaSettings() { changes.append(.configure(name, subject.settings, team: subject.team)) }
    }
    buffer.writeList(changes + [.skipIDs(before: nextID)]) { $1.encode(into: &$0) }
  }

  package init(from buffer: inout ByteBuffer, of topics: TopicTable) throws(TopicFormatError) {
    guard let table = SchemaTable().applying(try SchemaChanges(from: &buffer).changes) else {
      throw .invalid("the schemas contradict each other")
    }
    self = table
  }
}

/// The payload of an entry of the ``SchemaTable``. It is applied whole or not at all.
package struct SchemaChanges: TableChange, TableCommand {
  package typealias Table = SchemaTable

  package struct TooLarge: TableRefusal {
    package let description: String
    package var kind: TableRefusalKind { .tooLarge }

    package init(maximumBytes: Int) {
      description = "the schema has more than \(maximumBytes) bytes (max-batch-bytes): split it by references"
    }
  }

  let changes: [SchemaChange]

  package init(_ changes: [SchemaChange]) { self.changes = changes }

  package var clientBytes: Int? {
    let addsVersion = changes.contains { if case .add = $0 { true } else { false } }
    return addsVersion ? encoded().readableBytes : nil
  }

  package func deletions(by entries: [RecordBatch], in topics: TopicTable) -> [Deletion] {
    changes.compactMap { change in
      guard case .purge(let subject, let versions) = change else { return nil }
      return Deletion(.schemas(subject: subject.text, versions: versions), by: .request)
    }
  }

  package func entries(
    in state: DerivedState, at time: Timestamp, maximumEntryBytes: Int
  ) throws(TooLarge) -> [RecordBatch] {
    let entry = RecordBatch.change(StateChange(self), timestamp: time)
    guard entry.byteCount <= maximumEntryBytes else {
      throw TooLarge(maximumBytes: maximumEntryBytes)
    }
    return [entry]
  }

  package func encoded() -> ByteBuffer {
    var buffer = ByteBuffer()
    buffer.writeList(changes) { $1.encode(into: &$0) }
    return buffer
  }

  package init(decoding payload: ByteBuffer) throws(TopicFormatError) {
    var buffer = payload
    try self.init(from: &buffer)
    guard buffer.readableBytes == 0 else { throw .trailingBytes(buffer.readableBytes) }
  }

  fileprivate init(from buffer: inout ByteBuffer) throws(TopicFormatError) {
    var changes: [SchemaChange] = []
    for _ in try buffer.readCount() { changes.append(try SchemaChange(from: &buffer)) }
    self.changes = changes
  }
}
