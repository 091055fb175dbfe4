/// Decides how a dead letter's job goes back to its queue.
package enum RedriveMode: String, Sendable {
  /// The queue delivers the original record again.
  case requeue
  /// As `requeue`, but the letter's copy is appended if the topic does not have the record any more.
  case appendMissing = "append_missing"
  case append

  package enum Action: Sendable {
    case requeue
    case append
    case skipCompacted
    case skipWithoutCopy
    case refuseMissing
    case refuseCompacted
  }

  package func action(isInTopic: Bool, hasCopy: Bool, isCompacted: Bool) -> Action {
    if self != .append {
      if isInTopic { return .requeue }
      if isCompacted { return .skipCompacted }
    }
    if isCompacted { return .refuseCompacted }
    guard hasCopy else { return .skipWithoutCopy }
    return self == .requeue ? .refuseMissing : .append
  }
}
