package import LogFormat

/// A leader's change of the ``RetentionTable``.
package enum RetentionCommand: TableCommand {
  package typealias Table = RetentionTable

  /// Moves into the table what a leader has read in the notes of a quorum.
  case adopt(
    cluster: String, term: Term, hold: RetentionHold?, erasedBefore: Timestamp?, clocks: ClockHistory? = nil)
  case setHold(RetentionHold)
  case requestErasure(before: LogIndex)
  case finishErasure(before: LogIndex, time: Timestamp)

  /// The end of a hold is the way out of a full disk. The entries are small, and a repeated command makes none.
  package var isAllowedOnFullDisk: Bool { true }

  package func entries(
    in state: DerivedState, at time: Timestamp, maximumEntryBytes: Int
  ) throws(NoRefusal) -> [RecordBatch] {
    var table = state.retention
    switch self {
    case .adopt(let cluster, let term, let hold, let erasedBefore, let clocks):
      guard table.cluster != cluster else { return [] }
      table.hold = table.hold(withNoted: hold, in: cluster, clocks: clocks)
      table.cluster = cluster
      table.adoptedIn = term
      if let erasedBefore { table.noteErased(before: erasedBefore) }
    case .setHold(let hold): table.hold = hold
    case .requestErasure(let index): table.requestErasure(before: index)
    case .finishErasure(let index, let erasedBefore):
      table.erasedIndex = max(table.erasedIndex, index)
      table.noteErased(before: erasedBefore)
    }
    return table == state.retention ? [] : [.change(StateChange(table), timestamp: time)]
  }
}

extension RetentionTable {
  fileprivate mutating func requestErasure(before index: LogIndex) {
    guard index > requestedIndex else { return }
    requestedIndex = index
    requestedAt = Timestamp(microseconds: 0)
  }

  fileprivate mutating func noteErased(before time: Timestamp) { erasedBefore = max(erasedBefore ?? time, time) }
}
