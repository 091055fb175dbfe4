package import LogFormat
package import NIOCore

/// The state derived from a log's batches up to some index, which is needed without reading all of them.
///
/// Each segment begins with this state as it was there: opening a log reads the last segment only, a log that was cut from the
/// front still knows it, and a cut from the back goes back to it.
package struct DerivedState: Hashable, Sendable {
  /// A batch of kind `configuration`.
  package struct Configuration: Hashable, Sendable {
    package var index: LogIndex
    package var payload: ByteBuffer

    package init(index: LogIndex, payload: ByteBuffer) {
      self.index = index
      self.payload = payload
    }
  }

  /// The last batch of kind `configuration`, and the one before it: an uncommitted one may be cut off again.
  package internal(set) var configuration: Configuration?
  package internal(set) var previousConfiguration: Configuration?
  /// Where each term begins, of before this place too.
  package internal(set) var terms = TermHistory()
  package internal(set) var termOrigins = TermOrigins()
  /// Records before this offset are kept by nobody, as the last batch of kind `retention` says.
  package internal(set) var retainedFrom = Offset(0)
  package internal(set) var producers = ProducerTable()
  package internal(set) var clusterVersion = ClusterVersion.log
  package internal(set) var topics = TopicTable()
  package internal(set) var topicProducers = TopicProducers()
  package internal(set) var groups = GroupTable()
  package internal(set) var transactions = TransactionTable()
  package internal(set) var access = AccessTable()
  package internal(set) var mirrors = MirrorTable()
  package internal(set) var retention = RetentionTable()
  package internal(set) var queues = QueueTable()
  package internal(set) var schemas = SchemaTable()
  package internal(set) var manifest = Manifest()
  /// Each table has a copy of its own limit.
  package internal(set) var limits = StateLimits.version2 {
    didSet {
      topicProducers.storedLimit = limits.producerPairs
      groups.limit = limits.groupBytes
      transactions.limit = limits.transactionBytes
    }
  }
  /// The latest append time of any batch. Clocks may go back, this does not.
  package internal(set) var maximumAppendTime = Timestamp(microseconds: .min)

  /// The tables that need no code here but this list and a property above. The others take part in every append.
  package static let tables: [any ReplicatedTable.Type] = [
    AccessTable.self, MirrorTable.self, RetentionTable.self, QueueTable.self, SchemaTable.self,
  ]

  package init() {}

  package subscript<Table: ReplicatedTable>(table: Table.Type) -> Table { table.stored(in: self) }

  /// Changes only this copy, by which a leader then plans. The log keeps its own limits.
  package mutating func assumeLimits(groupBytes: Int, transactionBytes: Int) {
    limits.groupBytes = groupBytes
    limits.transactionBytes = transactionBytes
  }

  /// Why producers may not write to the partition; nil if they may.
  package func refusal(toWrite partition: PartitionNumber) -> String? {
    mirrors.refusal(toWrite: partition, in: topics)
  }

  package mutating func apply(_ batch: RecordBatch) {
    maximumAppendTime = max(maximumAppendTime, batch.appendTime)
    terms.append(batch.term, at: batch.index)
    switch batch.kind {
    case .records where batch.hasTopicLayout:
      applyTopics(of: batch)
      if batch.holdsChanges { for change in batch.changes { apply(change, of: batch) } }
    case .records:
      producers.apply(batch)
      if clusterVersion.has(.topics) { manifest.logBytes &+= UInt64(batch.byteCount) }
    case .configuration:
      previousConfiguration = configuration
      // A copy: a slice would keep all the bytes alive that were read with it.
      configuration = Configuration(index: batch.index, payload: ByteBuffer(bytes: batch.payload.readableBytesView))
    case .retention: retainedFrom = max(retainedFrom, batch.retainedFrom ?? retainedFrom)
    case .clusterVersion: begin(batch.clusterVersion ?? clusterVersion)
    case .mergeChange:
      guard let change = batch.mergeChange else { break }
      if case .stored = change, !clusterVersion.has(.tiering) { break }
      manifest.apply(change, at: batch.index, in: clusterVersion, to: &topics)
    case .noOperation: break
    default:
      // A leader proposes only what the cluster's version has, and every member can read that.
      if let change = try? StateChange(kind: batch.kind, payload: batch.payload) { apply(change, of: batch) }
    }
    if clusterVersion.has(.termOrigins) { termOrigins.apply(batch) }
  }

  private mutating func begin(_ version: ClusterVersion) {
    if !clusterVersion.has(.tableLimits), version.has(.tableLimits) { limits = .standard }
    clusterVersion = max(clusterVersion, version)
  }

  private mutating func apply(_ change: StateChange, of entry: RecordBatch) {
    switch change {
    case .topic(let change):
      apply(change, at: entry.appendTime)
      switch change {
      // An earlier plan may remove records that must now be kept.
      case .alter, .softDelete, .undelete: manifest.revision = entry.index
      case .create, .delete, .moveStarts: break
      }
    case .groups(let changes): groups.apply(changes, at: entry.appendTime)
    case .transaction(let change):
      if let committed = transactions.apply(change, at: entry.appendTime) {
        groups.apply(committed, at: entry.appendTime)
      }
    case .limits(let new): if clusterVersion.has(.tableLimits) { limits = new }
    case .table(let change): applyToTable(change.base, of: entry)
    }
  }

  private mutating func applyToTable<Change: TableChange>(_ change: Change, of entry: RecordBatch) {
    guard clusterVersion.has(Change.Table.feature) else { return }
    update(Change.Table.self) { $0.apply(change, of: entry, to: &$1) }
  }

  private mutating func removeDeleted(from table: (some ReplicatedTable).Type) {
    update(table) { $0.removeDeleted(from: $1) }
  }

  /// Moves the table out and back, because a key path claims all of `self`, and a second reference would make a change copy it.
  private mutating func update<Table: ReplicatedTable>(_: Table.Type, _ body: (inout Table, inout TopicTable) -> Void) {
    var table = Table()
    swap(&table, &self[keyPath: Table.storage])
    body(&table, &topics)
    self[keyPath: Table.storage] = table
  }

  package mutating func apply(_ change: TopicChange, at time: Timestamp = Timestamp(microseconds: 0)) {
    topics.apply(change, at: time)
    if case .delete = change {
      topicProducers.removeDeleted(from: topics)
      groups.removeDeleted(from: topics)
      transactions.removeDeleted(from: topics)
      for table in Self.tables { removeDeleted(from: table) }
    }
    retainedFrom = max(retainedFrom, topics.logStart)
  }

  private mutating func applyTopics(of entry: RecordBatch) {
    let isCopied = entry.attributes.isCopied
    if isCopied { mirrors.lastCopy = entry.index }
    for (part, row) in zip(entry.topicParts, topics.rowIndices(of: entry.partitions)) {
      topics.append(at: row, nextOffset: part.batch.nextOffset, bytes: part.batch.byteCount)
      if part.batch.isTransactional,
        let committed = transactions.apply(part.batch, to: part.partition, at: entry.appendTime)
      {
        groups.apply(committed, at: entry.appendTime)
      }
      // Another cluster's producers never write here, and its history would crowd out those that do.
      guard !isCopied, let producer = part.batch.producer else { continue }
      topicProducers.apply(
        producer, to: part.partition, count: part.batch.count, baseOffset: part.batch.baseOffset,
        appendTime: entry.appendTime)
    }
  }
}

extension RecordBatch {
  package static func topicChange(_ change: TopicChange, timestamp: Timestamp) -> RecordBatch {
    RecordBatch(kind: .topicChange, payload: change.encoded(), timestamp: timestamp)
  }

  /// The change in a batch of kind `topicChange`; nil for any other, and for one that a later version wrote.
  package var topicChange: TopicChange? {
    guard kind == .topicChange else { return nil }
    do throws(TopicFormatError) { return try TopicChange(decoding: payload) } catch { return nil }
  }

  package static func groupChanges(_ changes: GroupChanges, timestamp: Timestamp) -> RecordBatch {
    RecordBatch(kind: .groupChanges, payload: changes.encoded(), timestamp: timestamp)
  }

  /// The changes in a batch of kind `groupChanges`; nil for any other, and for one that a later version wrote.
  package var groupChanges: GroupChanges? {
    guard kind == .groupChanges else { return nil }
    do throws(TopicFormatError) { return try GroupChanges(decoding: payload) } catch { return nil }
  }
}
