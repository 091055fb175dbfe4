package import LogFormat
package import ReplicatedState
import Synchronization

/// The place at which a member's segments begin.
package struct LogFront: Hashable, Sendable {
  package var index: LogIndex
  /// The first offset of the topic `log` in the segments.
  package var offset: Offset
  /// Whether no other topic was created before this place.
  package var precedesTopics: Bool

  package init(index: LogIndex, offset: Offset, precedesTopics: Bool) {
    self.index = index
    self.offset = offset
    self.precedesTopics = precedesTopics
  }
}

/// Says whether a member's segments reach back as far as the cluster needs them.
///
/// Only a committed entry deletes, so segments that are gone without one are lost. Plans, changes of members, readiness
/// and `logctl log verify` all ask here.
package enum Completeness: Hashable, Sendable {
  case whole
  /// The segments begin late, but the member may have yet to get the merge or the retention that allows it. A member
  /// that was given the start of its leader's log is in this state until it has caught up.
  case awaitsEntries
  case lost(Range<LogIndex>)

  /// - Parameter isCurrent: `state` has every entry that was committed when the segments began at `front`.
  package init(_ front: LogFront, by state: DerivedState, isCurrent: Bool) {
    let needed = max(state.topics.neededFrom, LogIndex(1))
    let hasOnlyLog = front.precedesTopics || state.topics.isUnused
    // Cluster version 1 moves the start by offsets alone, and each member has its own borders between segments.
    if front.index <= needed || (hasOnlyLog && front.offset <= state.retainedFrom) {
      self = .whole
    } else {
      self = isCurrent ? .lost(needed..<front.index) : .awaitsEntries
    }
  }

  package var lostEntries: Range<LogIndex>? { if case .lost(let entries) = self { entries } else { nil } }
}

extension Store {
  /// Returns the front of a log that begins with this store. It may wait for the disk.
  func front() throws(LogError) -> LogFront {
    let base = header.base
    let precedesTopics = try partialCheckpoint().topics.isUnused
    return LogFront(index: base.nextIndex, offset: base.nextOffset, precedesTopics: precedesTopics)
  }
}

extension Log {
  /// It may wait for the disk, but only after the log's start has moved.
  package func front() throws(LogError) -> LogFront {
    while true {
      let first = try view().segments[0]
      if let known = knownFront.withLock({ $0 }), known.index == first.base.nextIndex { return known }
      // Otherwise the segment was removed meanwhile.
      guard let store = try first.open()?.store else { continue }
      // A damaged checkpoint proves nothing, and its repair must not wait for this answer.
      guard let front = try? store.front() else {
        return LogFront(index: first.base.nextIndex, offset: first.base.nextOffset, precedesTopics: false)
      }
      knownFront.withLock { $0 = front }
      return front
    }
  }
}
