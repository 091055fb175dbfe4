package import LogFormat
import ReplicaInterface
package import ReplicatedState

/// Lets a caller inspect and act on transactions.
package struct TransactionAdmin {
  let catalog: Catalog
  let caller: Caller
  /// Why this node cannot answer as the coordinator.
  let unavailable: BrokerError?

  /// An estimate for ``LongRequest``: an ID takes about 100 bytes, and a partition of a transaction a few.
  package var rows: Int { (catalog.log.transactions?.byteCount ?? 0) / 16 }

  package func view() -> TransactionView {
    let table = catalog.log.transactions
    return TransactionView(
      catalog: catalog.view, table: table ?? TransactionTable(), caller: caller,
      unavailable: unavailable ?? (table == nil ? .coordinator(.loading(.notWritten(.notReady))) : nil))
  }
}

/// The transactions of one moment, as a caller sees them. From any thread.
package struct TransactionView: Sendable {
  let catalog: CatalogView
  let table: TransactionTable
  let caller: Caller
  package let unavailable: BrokerError?

  /// Those on whose IDs the caller has any right, by ID.
  package func list(
    where isWanted: (TransactionTable.Session) -> Bool
  ) throws(BrokerError) -> [TransactionTable.Session] {
    if let unavailable { throw unavailable }
    return table.sessions.values.filter { isWanted($0) && shows($0.name) }.sorted { $0.name < $1.name }
  }

  /// - Returns: with the transaction, those of its partitions that the caller is to know of.
  package func describe(
    _ name: String
  ) throws(BrokerError) -> (session: TransactionTable.Session, partitions: [(topic: TopicName, indices: [Int])]) {
    guard shows(name) else { throw .coordinator(.transactionalIDHidden) }
    if let unavailable { throw unavailable }
    guard !name.isEmpty else { throw .coordinator(.emptyTransactionalID) }
    guard let session = table.session(named: name) else {
      throw .coordinator(.transactionalIDNotFound)
    }
    return (session, catalog.names(of: session.partitions, shownTo: caller))
  }

  /// Where an open transaction holds up readers, in the partitions that the caller is to know of. nil: it has not written there yet.
  package func firstOffsets(of session: TransactionTable.Session) -> [(partition: PartitionName, offset: Offset?)] {
    catalog.names(of: session.partitions, shownTo: caller).flatMap { topic, indices in
      indices.map { index in
        let number = catalog.table.number(of: index, in: topic.rawValue)
        let offset = number.flatMap { table.firstOffset(of: session.producer.id, in: $0) }
        return (PartitionName(topic: topic.rawValue, index: index), offset)
      }
    }
  }

  private func shows(_ name: String) -> Bool { catalog.gate.allows(.seeTransactionalID, on: name, to: caller) }
}
