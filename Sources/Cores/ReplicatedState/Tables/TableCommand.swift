package import LogFormat

/// A request to change a ``ReplicatedTable``, which the leader turns into entries.
package protocol TableCommand: Sendable {
  associatedtype Table: ReplicatedTable
  associatedtype Refusal: TableRefusal

  /// - Parameter state: includes all that was proposed, committed or not.
  /// - Returns: no entries if the command is in effect already.
  func entries(in state: DerivedState, at time: Timestamp, maximumEntryBytes: Int) throws(Refusal) -> [RecordBatch]

  /// Returns what the command's entries destroy, given the topics before them.
  func deletions(by entries: [RecordBatch], in topics: TopicTable) -> [Deletion]

  /// Whether the command may use the log's reserve when the disk is full.
  var isAllowedOnFullDisk: Bool { get }
  /// Whether the command writes offsets of groups, and so could overwrite a commit that is not proposed yet.
  var writesGroupOffsets: Bool { get }
  /// The size of the records that the command appends; nil if it is no such command. As other records, they count against the
  /// bound on uncommitted bytes, and are acknowledged when they are committed.
  var recordBytes: Int? { get }
  /// The size of the clients' data in the command; nil if it has none. Such data must not take the space that merges need.
  var clientBytes: Int? { get }
  var spacePriority: SpacePriority { get }
}

extension TableCommand {
  package var isAllowedOnFullDisk: Bool { false }
  package var writesGroupOffsets: Bool { false }
  package var recordBytes: Int? { nil }
  package var clientBytes: Int? { recordBytes }
  package var spacePriority: SpacePriority { .producer }

  package func deletions(by entries: [RecordBatch], in topics: TopicTable) -> [Deletion] { [] }
}

/// Why a table refused a command: a message, and a kind that each protocol maps to its own codes.
package protocol TableRefusal: Error, CustomStringConvertible {
  var kind: TableRefusalKind { get }
}

/// The refusal of a command that is never refused.
package enum NoRefusal: TableRefusal {
  package var kind: TableRefusalKind { switch self {} }
  package var description: String { switch self {} }
}

package enum TableRefusalKind: Hashable, Sendable {
  case invalid
  case invalidBatch(topic: TopicID, partition: Int)
  /// The change does not fit into one entry.
  case tooLarge
  /// The table has reached its limit.
  case full
  case notFound
  /// The table has changed since the caller read it.
  case outdated
  case securityDisabled
}
