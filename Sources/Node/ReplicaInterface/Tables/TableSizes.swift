package import ReplicatedState

/// The sizes of all ``BoundedTable``s at one moment, and estimates of their memory.
///
/// The estimates are for a busy leader. It holds a table up to four times: as proposed, as committed, as written, and as it was
/// at the start of a segment. The first three share the pages that have not changed in the last second.
package struct TableSizes: Sendable {
  package let limits: StateLimits
  private let pairs: Int
  private let groups: (count: Int, bytes: Int)
  private let transactions: (count: Int, bytes: Int)
  private let topics: (count: Int, partitions: Int)
  private let accessBytes: Int
  private let schemaBytes: Int
  /// The leader replaces the encoded size by what it charges the queues, which includes their running jobs.
  package var queueBytes: Int
  /// The part of those charges that is for queues and their partitions, which finishing jobs does not free.
  package var queueRowBytes = 0
  /// Only the leader's survey knows this.
  package var fileBytes = 0

  package init(_ state: DerivedState) {
    limits = state.limits
    pairs = state.topicProducers.count
    groups = (state.groups.groups.count, state.groups.byteCount)
    transactions = (state.transactions.sessions.count, state.transactions.byteCount)
    topics = (state.topics.topicsByName.count, state.topics.partitions.count)
    accessBytes = state.access.byteCount
    schemaBytes = state.schemas.byteCount
    queueBytes = state.queues.byteCount
  }

  package func used(of table: BoundedTable) -> Int {
    switch table {
    case .producers: pairs
    case .groups: groups.bytes
    case .transactions: transactions.bytes
    case .queues: queueBytes
    case .access: accessBytes
    case .schemas: schemaBytes
    case .partitions: topics.partitions
    case .files: fileBytes
    }
  }

  /// Returns the limit that applies whatever memory the members have.
  package func limit(of table: BoundedTable) -> Int? {
    switch table {
    case .producers: limits.producerPairs
    case .groups, .queues: limits.groupBytes
    case .transactions: limits.transactionBytes
    case .access: AccessTable.maximumBytes
    case .schemas: SchemaTable.capacityBytes
    case .partitions: TopicTable.maximumPartitions
    case .files: nil
    }
  }

  package func memoryBytes(of table: BoundedTable) -> Int {
    let contents = used(of: table) - (table == .queues ? queueRowBytes : 0)
    return memoryBytes(ofRowsIn: table) + contents * Self.memoryBytes(perUnitOf: table)
  }

  /// A row takes several hundred bytes in each copy, however short its encoding is.
  func memoryBytes(ofRowsIn table: BoundedTable) -> Int {
    switch table {
    case .groups: groups.count * 768
    case .transactions: transactions.count * 1280
    case .partitions: topics.count * 1024
    // The charge is that of one copy.
    case .queues: queueRowBytes * 3
    case .producers, .access, .schemas, .files: 0
    }
  }

  static func memoryBytes(perUnitOf table: BoundedTable) -> Int {
    switch table {
    case .producers: 640
    // An offset has 18 bytes in a checkpoint, and about 50 in a dictionary.
    case .groups: 10
    case .access: 12
    // Most of this is the leader's: locks, timers and keys.
    case .queues: 9
    case .transactions, .schemas: 4
    // Most of this is for planning and merging.
    case .partitions: 1024
    case .files: 1
    }
  }
}
