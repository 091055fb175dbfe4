package import LogFormat
package import NIOCore

extension AccessTable: ReplicatedTable {
  package static let feature = Feature.accessInLog
  package static let entryKind = BatchKind.accessChanges
  package static let sectionTag: UInt32 = 6
  package static var largeBytes: (@Sendable (Self) -> Int)? { { $0.byteCount } }
  package static var storage: WritableKeyPath<DerivedState, Self> { \.access }
  package static func stored(in state: DerivedState) -> Self { state.access }

  package init(from buffer: inout ByteBuffer, of topics: TopicTable) throws(TopicFormatError) {
    try self.init(from: &buffer)
  }

  package mutating func apply(_ changes: AccessChanges, of entry: RecordBatch, to topics: inout TopicTable) {
    apply(changes)
  }
}

extension AccessChanges: TableChange, TableCommand {
  package typealias Table = AccessTable

  /// So few changes take little of the log's reserve.
  private static let maximumChangesOnFullDisk = 16

  /// A full disk must not keep anybody's rights alive.
  package var isAllowedOnFullDisk: Bool {
    changes.count <= Self.maximumChangesOnFullDisk && changes.allSatisfy(\.isRemoval)
  }

  package func entries(
    in state: DerivedState, at time: Timestamp, maximumEntryBytes: Int
  ) throws(AccessRefusal) -> [RecordBatch] {
    for change in changes { if let problem = change.problem { throw .invalid(problem) } }
    let entry = RecordBatch.change(StateChange(self), timestamp: time)
    guard entry.byteCount <= maximumEntryBytes else {
      throw .entryTooLarge(changes: changes.count, maximumBytes: maximumEntryBytes)
    }
    guard state.access.hasSpace(for: self) else { throw .full }
    return [entry]
  }
}

extension AccessRefusal: TableRefusal {
  package var kind: TableRefusalKind {
    switch self {
    case .invalid: .invalid
    case .full: .full
    case .entryTooLarge: .tooLarge
    case .noCredential: .notFound
    case .securityDisabled: .securityDisabled
    }
  }
}
