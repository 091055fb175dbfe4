import LogFormat
package import NIOCore
import ReplicaInterface

/// Decides what a consumer of one partition does next. A value: it is told its position and what can be read.
package struct ReadCursor: Hashable, Sendable {
  /// A consumer's behavior at the end of the partition.
  package enum AtEnd: Hashable, Sendable {
    case fail
    case wait(TimeAmount)
    /// Waits without a timeout, as a stream does.
    case tail
  }

  enum Step: Equatable {
    case read
    /// For the next record; nil: without a timeout.
    case wait(TimeAmount?)
    /// Ask the leader where the log ends: what is not here may be on its way.
    case confirmEnd
    case outOfRange(LogExtent)
    /// The topic is gone. The call may have been meant for a newer one of the same name.
    case deleted
    /// The topic that the consumer was following is gone. A retry could resume in a new one, and skip its records.
    case ended
  }

  let atEnd: AtEnd
  /// The end here was not behind what was acknowledged before the consumer came.
  var hasConfirmedEnd = false
  /// The consumer has read or waited here, so its offset is one of this partition.
  var hasFollowed = false

  /// - Parameter extent: nil: the topic was deleted.
  func step(at offset: Offset, in extent: LogExtent?) -> Step {
    guard let extent else { return hasFollowed && atEnd != .fail && offset != Offset(0) ? .ended : .deleted }
    if extent.contains(offset) { return .read }
    switch atEnd {
    case .tail where offset == extent.end: return .wait(nil)
    case .wait(let timeout) where offset == extent.end: return .wait(timeout)
    default: return offset >= extent.end && !hasConfirmedEnd ? .confirmEnd : .outOfRange(extent)
    }
  }
}

extension ReadCursor.AtEnd {
  /// Creates the behavior for a request that has a single response.
  ///
  /// - Parameter timeout: nil: it does not wait.
  package init(waitingFor timeout: TimeAmount?) { self = timeout.map(Self.wait) ?? .fail }
}
