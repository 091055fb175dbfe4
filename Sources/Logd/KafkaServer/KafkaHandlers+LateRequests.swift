import Authorization
import CommitLog
import KafkaProtocol
import NIOCore
import Synchronization

/// A client that gets no answer sends its request again on a new connection, and goes on. The first copy may still arrive: an EndTxn
/// would then end the next transaction, and an OffsetCommit would move the group back.
extension KafkaHandlers {
  /// Closes the connection, without an answer, if the request's sender has replaced it. A client that still uses it connects again.
  ///
  /// - Returns: whether the request must not be carried out.
  func dropIfLate(_ request: some KafkaRequest, _ call: KafkaCall) -> Bool {
    guard let term = directory.topics.termAsLeader else { return false }
    let firstTerm = call.session.firstTermAsLeader ?? term
    call.session.firstTermAsLeader = firstTerm
    guard let sender = (request as? any OrderedRequest)?.sender else { return false }
    let (user, number) = (call.principal?.identity.subject.text, call.session.number)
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

  /// Acknowledges a transactional batch as a retry only if the stored batch has the same bytes.
  ///
  /// librdkafka uses a sequence again after an abort. If the aborted batch was still on its way, it arrives in the next transaction and
  /// takes the sequence of that transaction's own batch. Clients abort after INVALID_RECORD, so the stray batch is never committed.
  func confirmRetry(
    _ batch: TopicBatch, at place: AppendResult, _ completion: @escaping (Result<Offset, KafkaFailure>) -> Void
  ) {
    let read = directory.topics.read(place.partition, from: place.offset, maximumBytes: 1)
    read.assumeIsolated().whenComplete { result in
      guard let stored = try? result.get().first else {
        return completion(.failure(KafkaFailure(.storageError, "the batch that this one repeats cannot be read now")))
      }
      var stamped = batch
      stamped.stamp(baseOffset: stored.baseOffset, term: Term(UInt64(clamping: stored.leaderEpoch)))
      guard stamped != stored else { return completion(.success(place.offset)) }
      let message = "the open transaction has other records with this sequence, from an aborted one; abort it too"
      completion(.failure(KafkaFailure(.invalidRecord, message)))
    }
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
