/// Why a call failed. The description is one line, and says what to do.
///
/// A cancelled task throws `CancellationError` instead.
public enum ProgLogError: Error, Sendable, Hashable {
  /// An error from a server that has no case of its own.
  public struct ServerError: Sendable, Hashable {
    /// gRPC's name of the status, such as `PERMISSION_DENIED`.
    public let code: String
    /// The server's message.
    public let message: String
    /// `reason` of the error's `google.rpc.ErrorInfo`, if the server sent one.
    public let reason: String?
    /// Its `metadata`.
    public let metadata: [String: String]
  }

  /// The failure of a producer: it accepts no more records, and a new one must be created.
  public struct ProducerFailure: Sendable, Hashable {
    /// Why a producer failed.
    public enum Reason: Sendable, Hashable {
      /// The oldest record was not acknowledged within its delivery timeout.
      case timedOut
      /// The servers' numbering of the producer's records does not match its own.
      case sequenceLost
      /// Another producer has taken over its ID.
      case fenced
    }

    /// Why it failed.
    public let reason: Reason
    /// Records that were sent but not acknowledged: they may or may not be in the log.
    public let recordsInDoubt: Int
    /// Records that were not sent: they are not in the log.
    public let recordsNotSent: Int
    /// Why the last attempt failed.
    public let cause: String
  }

  /// The text is not `HOST:PORT`.
  case invalidAddress(String, reason: String)
  /// A TLS file cannot be read or is not valid.
  case invalidTLS(file: String, reason: String)
  /// No connection could be made; nothing was sent. If the cause has a colon, the text after it gives details or
  /// advice.
  case unreachable(address: String, cause: String)
  /// The server, or the connection to it, failed during the call.
  case unavailable(address: String, cause: String)
  /// The event that the call waited for did not happen within the timeout.
  case deadlineExceeded(waitingFor: String, timeout: Duration)
  /// The log has no record at that offset. It has `range`, if the server said so.
  case outOfRange(requested: UInt64, range: Range<UInt64>?)
  /// Another node is the leader: the one at `leader`, if the server knew it.
  case notLeader(address: String, leader: String?)
  /// The records may or may not have been appended: no answer arrived before the timeout.
  case outcomeUnknown(records: Int, cause: String)
  /// The producer has failed. Records that fail with this error were not sent.
  case producerFailed(ProducerFailure)
  /// The client or the producer has been closed.
  case closed
  /// The server refused the call.
  case server(ServerError)
  /// The server broke the protocol.
  case protocolViolation(String)
}

extension ProgLogError: CustomStringConvertible {
  /// One line: what failed, where, and what to do.
  public var description: String {
    switch self {
    case .invalidAddress(let text, let reason):
      "'\(text)' is not an address HOST:PORT: \(reason)"
    case .invalidTLS(let file, let reason):
      "cannot use \(file) for TLS: \(reason)"
    case .unreachable(let address, let cause):
      "cannot reach \(address): \(cause)\(cause.contains(": ") ? "" : ": is logd running there?")"
    case .unavailable(let address, let cause):
      "\(address) is not available: \(cause): try again"
    case .deadlineExceeded(let wait, let timeout):
      "waited \(timeout) for \(wait): try again, or allow more time"
    case .outOfRange(let requested, let range?) where range.isEmpty:
      "offset \(requested) is not in the log: the log is empty and its next offset is \(range.upperBound)"
    case .outOfRange(let requested, let range?):
      "offset \(requested) is not in the log: it has \(range.lowerBound) to \(range.upperBound - 1)"
    case .outOfRange(let requested, nil):
      "offset \(requested) is not in the log"
    case .notLeader(let address, let leader?):
      "\(address) is not the leader: ask \(leader)"
    case .notLeader(let address, nil):
      "\(address) is not the leader and knows none: try again"
    case .outcomeUnknown(records: 0, let cause):
      "the answer was lost: \(cause): the change may have been made, so check before repeating it"
    case .outcomeUnknown(let records, let cause):
      "the answer for \(records) \(records == 1 ? "record" : "records") was lost: \(cause): "
        + "they may have been appended, so look at the log's end before producing them again"
    case .producerFailed(let failure): failure.description
    case .closed: "the client or the producer has been closed"
    case .server(let error):
      "the server answered \(error.code): \(error.message)"
    case .protocolViolation(let what):
      "the server broke the protocol: \(what)"
    }
  }
}

extension ProgLogError.ProducerFailure: CustomStringConvertible {
  /// One line.
  public var description: String {
    let reason =
      switch self.reason {
      case .timedOut: "records were not acknowledged in time"
      case .sequenceLost: "the servers' numbering of its records does not match"
      case .fenced: "another producer has taken over its ID"
      }
    return "the producer has failed, because \(reason): \(self.cause): \(self.recordsInDoubt) records may have been "
      + "appended, \(self.recordsNotSent) were not: look at the log's end, then create another producer"
  }
}
