import Basics
import NIOCore

/// The size limit and timeout for the incomplete messages that a connection's calls hold.
extension RPCConnectionHandler {
  /// How often in `messageTimeout` the messages are looked at.
  private static let looksPerMessageTimeout: Int64 = 4

  /// A call holds `change` bytes more, or fewer. Throws RESOURCE_EXHAUSTED if that is too much.
  func partialMessagesChanged(by change: Int) throws(RPCStatus) {
    partialMessageBytes += change
    guard change > 0 else { return }
    lookAtPartialMessagesLater()
    let configuration = environment.configuration
    guard partialMessageBytes > configuration.maximumPartialMessageBytes else { return }
    let largest = configuration.largerMessageBytes.values.reduce(configuration.maximumReceiveMessageBytes, max)
    let limit = max(configuration.maximumPartialMessageBytes, largest + MessageFramer.prefixBytes)
    if partialMessageBytes > limit {
      throw RPCStatus(
        .resourceExhausted, "the unfinished messages of this connection take more than \(limit) bytes")
    }
  }

  /// One timer for all messages of the connection, and none while every message is whole.
  private func lookAtPartialMessagesLater() {
    guard partialMessageTimer == nil else { return }
    let timeout = environment.configuration.connection.messageTimeout
    partialMessageTimer = schedule(.nanoseconds(timeout.nanoseconds / Self.looksPerMessageTimeout)) {
      $0.lookAtPartialMessages(timeout)
    }
  }

  private func lookAtPartialMessages(_ timeout: TimeAmount) {
    partialMessageTimer = nil
    let now = eventLoop.now
    for call in calls.values {
      if let start = call.partialSince, now - start >= timeout {
        call.fail(RPCStatus(.deadlineExceeded, "a message of the request was not complete within \(timeout)"))
      }
    }
    if partialMessageBytes > 0 { lookAtPartialMessagesLater() }
  }
}

/// When the calls of a connection have to be over: one timer for all of them, since most calls have a deadline and few reach
/// it.
extension RPCConnectionHandler {
  /// A call has a deadline now.
  func deadlineAdded(_ deadline: NIODeadline) {
    if let nextDeadlineLook, nextDeadlineLook <= deadline { return }
    lookAtDeadlines(at: deadline)
  }

  private func lookAtDeadlines(at time: NIODeadline) {
    deadlineTimer?.cancel()
    nextDeadlineLook = time
    deadlineTimer = schedule(at: time) { $0.lookAtDeadlines() }
  }

  private func lookAtDeadlines() {
    nextDeadlineLook = nil
    let now = eventLoop.now
    var next: NIODeadline?
    for call in calls.values {
      guard let deadline = call.deadline else { continue }
      if deadline <= now {
        call.deadlinePassed()
      } else {
        next = min(next ?? deadline, deadline)
      }
    }
    if let next { deadlineAdded(next) }
  }
}
