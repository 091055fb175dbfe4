import Broker
import KafkaProtocol
import LogFormat
import ReplicatedState

extension KafkaHandlers {
  /// A transaction ends in all its partitions at once, so the marker for one of them aborts all of it.
  func abortTransactions(_ request: WriteTxnMarkersRequest, _ call: KafkaCall) {
    let wanted = request.markers.flatMap { marker in marker.topics.partitionNames.map { (marker, $0) } }
    func answer(_ codes: [KafkaErrorCode]) {
      var rest = codes[...]
      var response = WriteTxnMarkersRequest.Response()
      response.markers = request.markers.map { marker in
        .with {
          $0.producerID = marker.producerID
          $0.topics = marker.topics.map { topic in topic.map { PartitionOutcome($0.value, rest.removeFirst()) } }
        }
      }
      call.answer(WriteTxnMarkersRequest.self, response)
    }
    broker.transactions.administer(for: call.caller) { [self] admin in
      do throws(BrokerError) { try admin.permitAborting() } catch {
        return answer(Array(repeating: KafkaErrorCode(ofAbort: error), count: wanted.count))
      }
      call.inTurn(wanted, { [self] part, done in abort(part.0, in: part.1, call, done) }, then: answer)
    }
  }

  private func abort(
    _ marker: WriteTxnMarkersRequest.Marker, in partition: PartitionName, _ call: KafkaCall,
    _ done: @escaping (KafkaErrorCode) -> Void
  ) {
    guard !marker.commits else {
      report("WriteTxnMarkers can only abort: a transaction is committed by its producer", "transaction", call.address)
      return done(.invalidRequest)
    }
    broker.transactions.administer(for: call.caller) { admin in
      admin.abort(ProducerEpoch(id: marker.producerID, epoch: marker.epoch), in: partition) { error in
        done(error.map(KafkaErrorCode.init(ofAbort:)) ?? .none)
      }
    }
  }
}

extension KafkaErrorCode {
  /// Clients send this request to a partition's leader, and look for that again only after NOT_LEADER_OR_FOLLOWER.
  fileprivate init(ofAbort error: BrokerError) {
    switch KafkaFailure(error).code {
    case .notCoordinator, .coordinatorLoading: self = .notLeaderOrFollower
    case .topicAuthorizationFailed: self = .clusterAuthorizationFailed
    case .invalidTopic: self = .unknownTopicOrPartition
    case let code: self = code
    }
  }
}
