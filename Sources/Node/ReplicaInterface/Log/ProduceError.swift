package import CommitLog
package import LogFormat
package import ReplicatedState

/// Why a record was not appended. Unless a case says otherwise, nothing of it is in the log, nor will be.
package enum ProduceError: Error, Sendable {
  case recordTooLarge(bytes: Int, maximum: Int)
  case batchTooLarge(bytes: Int, maximum: Int)
  /// The producer's bytes are not a batch, or not one that producers may send; the text says why.
  case invalidBatch(String)
  /// More bytes wait to be committed than the node may hold.
  case overloaded(queuedBytes: Int)
  /// The log could not take it: no space left, most of all.
  case refused(LogError)
  /// Another node leads, or none.
  case notLeader(LeaderHint?)
  /// Leadership is on its way to another node.
  case transferring(to: LeaderHint)
  /// The node led no more before the record was committed: it may be in the log, or come into it.
  case leadershipLost
  /// The producer's earlier batches are not known yet.
  case notReady
  /// A later epoch of the same producer was here.
  case producerFenced(epoch: UInt16)
  /// The producer's sequence is of before what is remembered, and what became of that batch is not known any more.
  case sequenceTooOld(sequence: UInt64, next: UInt64)
  /// Batches of the producer before this one are missing.
  case sequenceGap(sequence: UInt64, expected: UInt64)
  case shuttingDown
  /// The cluster has yet to be raised from this version.
  case oldVersion(ClusterVersion)
  /// The partition's topic was deleted.
  case partitionDeleted
  /// Only a copier may write to the topic; the text says which.
  case mirrored(String)
  /// The table of consumer groups is full.
  case groupsFull
  case transaction(TransactionRefusal)
  /// No other producer can be remembered for a while, of any team or of this one; the text says which.
  case tooManyProducers(String)
  /// The smallest voter could not keep track of more records. The text has the remedy.
  case memoryFull(String)
}

extension ProduceError: CustomStringConvertible {
  package var description: String {
    switch self {
    case .recordTooLarge(let bytes, let maximum):
      "the record has \(bytes) bytes, but the limit is \(maximum) (max-record-bytes)"
    case .batchTooLarge(let bytes, let maximum):
      "the batch has \(bytes) bytes, but the limit is \(maximum) (max-batch-bytes); split it"
    case .invalidBatch(let what): "the batch is not valid: \(what)"
    case .overloaded(let queuedBytes):
      "\(queuedBytes) bytes are already waiting to be committed; try again later"
    case .refused(let error): "the log refused the record: \(error)"
    case .notLeader(nil): "this node is not the leader and knows of none; try again, or ask another node"
    case .notLeader(let leader?): "this node is not the leader; send the request to \(leader)"
    case .transferring(let leader): "leadership is being handed to \(leader); send the request there"
    case .leadershipLost:
      "this node lost leadership before the record was committed: it may or may not be in the log; send it again to "
        + "the leader, with the same producer and sequence if it has them"
    case .notReady: "this node does not know yet what its producers have sent; try again"
    case .producerFenced(let epoch): "another producer continues with this ID in epoch \(epoch); this one must stop"
    case .sequenceTooOld(let sequence, let next):
      "sequence \(sequence) is too old: its outcome is no longer remembered, and this producer's next is \(next)"
    case .sequenceGap(let sequence, let expected):
      "sequence \(sequence) leaves a gap, since this producer's next is \(expected): send the missing records first, "
        + "or start a new epoch"
    case .shuttingDown: "the server is shutting down"
    case .oldVersion(let version): version.refusal
    case .partitionDeleted: "the topic was deleted"
    case .groupsFull:
      "consumer groups have reached the cluster's limit in bytes, or one change of them a batch's: delete some that are "
        + "not used, or give them fewer members, partitions or metadata"
    case .transaction(let refusal): refusal.description
    case .tooManyProducers(let why), .memoryFull(let why), .mirrored(let why): why
    }
  }
}

extension ProduceError {
  package static let keysMissing = invalidBatch("the topic is compacted, so every record needs a key")

  /// The node to ask instead.
  package var leader: LeaderHint? {
    switch self {
    case .notLeader(let leader): leader
    case .transferring(let leader): leader
    default: nil
    }
  }
}
