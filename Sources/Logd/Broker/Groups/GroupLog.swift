package import CommitLog

/// What ``GroupCoordinator`` needs of a log beside its topics.
protocol GroupLog: TopicLog {
  /// With all that was proposed, committed or not; nil while that is not known.
  var proposedGroups: GroupTable? { get }
  var proposedTransactions: TransactionTable? { get }
  /// Proposes the changes of this turn of the event loop now.
  func proposeTurn()
  /// Of one entry.
  var maximumEntryBytes: Int { get }
}

extension Replica: GroupLog {
  package var proposedGroups: GroupTable? { state.ledger.state?.groups }
  package var proposedTransactions: TransactionTable? { state.ledger.state?.transactions }
  var maximumEntryBytes: Int { batchLimits.maximumBatchBytes }
}
