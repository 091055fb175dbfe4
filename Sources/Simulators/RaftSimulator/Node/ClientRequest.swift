import LogFormat

/// A request from a client to a node.
struct ClientRequest {
  enum Kind {
    case produce(RecordBatch)
    /// Up to where must a linearizable read wait?
    case read
    case consume(from: UInt64)
  }

  var client: Int
  /// The client's number for the request: the same for each try of one batch.
  var serial: UInt64
  var kind: Kind
}

/// A node's reply to a client.
struct ClientReply {
  enum Outcome {
    case acknowledged(offset: UInt64)
    /// With the slot of the one that leads.
    case notLeader(hint: Int?)
    /// Not now: full, handing over, out of order, or the leader is gone and nobody knows.
    case tryLater
    /// The producer has a newer epoch, or the batch is too old to be known.
    case tooOld
    case read
    case consumed(next: UInt64)
    case outOfRange(start: UInt64)
  }

  var client: Int
  var serial: UInt64
  var outcome: Outcome
}
