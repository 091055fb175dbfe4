package import LogFormat
package import ReplicatedState

/// The data that one replica sends another to repair a segment. Each replica has its own borders between segments, so
/// it is never a file.
package enum LogPart: Sendable {
  package enum Request: Hashable, Sendable {
    case entries(from: LogIndex)
    case state(before: LogIndex)
  }

  /// In order, at least one.
  case entries([RecordBatch])
  case state(DerivedState, before: LogEnd)

  /// The maximum size of the entries in one part, unless a single entry is larger.
  static let maximumBytes = 1 << 20
}

extension Log {
  /// Answers a request for something before the log's start with the state at its start.
  ///
  /// - Parameter end: nothing from this entry on is given out, for it may not be committed.
  package func part(_ request: LogPart.Request, before end: LogIndex) throws(LogError) -> LogPart {
    switch request {
    case .entries(let index) where index >= start.nextIndex:
      guard index < end else { throw .elsewhere(why: "it does not know entry \(index) as committed") }
      return .entries(
        try readStored(from: index, maximumBytes: LogPart.maximumBytes).prefix { $0.index < end }.map(\.self))
    case .entries(let index), .state(let index):
      let wanted = max(index, start.nextIndex)
      guard wanted <= max(end, start.nextIndex) else {
        throw .elsewhere(why: "it does not know the entries before \(wanted) as committed")
      }
      return try state(before: wanted)
    }
  }

  private func state(before index: LogIndex) throws(LogError) -> LogPart {
    var end: LogEnd
    var state: DerivedState
    do throws(LogError) { (end, state) = try checkpoint(before: index) } catch {
      // A segment may begin there with a damaged checkpoint, which follows from the segment before it.
      guard index > start.nextIndex else { throw error }
      (end, state) = try checkpoint(before: LogIndex(index.rawValue - 1))
    }
    while end.nextIndex < index {
      for entry in try readStored(from: end.nextIndex, maximumBytes: LogPart.maximumBytes) where entry.index < index {
        state.apply(entry)
        end = end.after(entry)
      }
    }
    return .state(state, before: end)
  }
}
