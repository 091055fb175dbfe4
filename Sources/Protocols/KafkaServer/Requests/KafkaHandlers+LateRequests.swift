import Broker
import KafkaProtocol
import LogFormat
import NIOCore
import ReplicatedState
import Synchronization

/// A client that gets no answer sends its request again on a new connection, and goes on. The first copy may still arrive: an EndTxn
/// would then end the next transaction, and an OffsetCommit would move the group back.
extension KafkaHandlers {
  /// Closes the connection, without an answer, if the request's sender has replaced it. A client that still uses it connects again.
  ///
  /// - Returns: whether the request must not be carried out.
  func dropIfLate(_ request: some KafkaRequest, _ call: KafkaCall) -> Bool {
    guard let term = broker.termAsLeader else { return false }
    let firstTerm = call.session.firstTermAsLeader ?? term
    call.session.firstTermAsLeader = firstTerm
    guard let sender = (request as? any OrderedRequest)?.sender else { return false }
    let (user, number) = (call.caller.user, call.session.number)
    // The client may have gone on with a leader in between, of which this node has seen nothing.
    if firstTerm != term {
      report(
        "its connection is from an earlier leadership of this node; it will connect again", "replaced", call.address)
    } else if !newestConnections.withLock({ $0.admit(sender, of: user, on: number) }) {
      report("a late request came over a connection that the client has replaced", "replaced", call.address)
    } else {
      return false
    }
    call.finish(.init(closes: true))
    return true
  }
}

/// A request that does harm if it is carried out after later ones of its sender.
private protocol OrderedRequest {
  /// nil: the request does not identify its sender.
  var sender: NewestConnections.Sender? { get }
}

extension KafkaProtocol.ProduceRequest: OrderedRequest {
  /// Outside transactions, sequences tell late batches from new ones.
  fileprivate var sender: NewestConnections.Sender? {
    guard transactionalID != nil, let records = topics.first?.partitions.first?.records.parts?.first else { return nil }
    return TopicBatch.claimedProducer(in: records).map { .producer(.records, id: $0.id, epoch: $0.epoch) }
  }
}

extension AddPartitionsToTxnRequest: OrderedRequest {
  fileprivate var sender: NewestConnections.Sender? { .producer(.coordination, id: producerID, epoch: epoch) }
}

extension AddOffsetsToTxnRequest: OrderedRequest {
  fileprivate var sender: NewestConnections.Sender? { .producer(.coordination, id: producerID, epoch: epoch) }
}

extension EndTxnRequest: OrderedRequest {
  fileprivate var sender: NewestConnections.Sender? { .producer(.coordination, id: producerID, epoch: epoch) }
}

extension TxnOffsetCommitRequest: OrderedRequest {
  fileprivate var sender: NewestConnections.Sender? { .producer(.offsets, id: producerID, epoch: epoch) }
}

extension OffsetCommitRequest: OrderedRequest {
  fileprivate var sender: NewestConnections.Sender? {
    member.isEmpty ? nil : .member(.offsets, group: group, id: member)
  }
}

extension JoinGroupRequest: OrderedRequest {
  fileprivate var sender: NewestConnections.Sender? {
    member.isEmpty ? nil : .member(.coordination, group: group, id: member)
  }
}

extension SyncGroupRequest: OrderedRequest {
  fileprivate var sender: NewestConnections.Sender? {
    member.isEmpty ? nil : .member(.coordination, group: group, id: member)
  }
}

extension ConsumerGroupHeartbeatRequest: OrderedRequest {
  fileprivate var sender: NewestConnections.Sender? {
    member.isEmpty ? nil : .member(.coordination, group: group, id: member)
  }
}
