import Broker
import KafkaProtocol
import LogFormat
import ReplicaInterface
import ReplicatedState

// Helpers shared by the transaction requests.

extension KafkaHandlers {
  /// The code for a change of a transaction. The answers have no field for the reason of a refusal, so that is logged.
  ///
  /// - Parameter version: from which on the request's clients know PRODUCER_FENCED (KIP-588).
  func reportedCode(
    of error: BrokerError?, inTransaction name: String, _ call: KafkaCall, saysFencedFrom version: Int16 = 2
  ) -> KafkaErrorCode {
    if case .notWritten(.transaction(let refusal)) = error {
      report("\(name.prefix(100).debugDescription): \(refusal)", "transaction", call.address)
    }
    let code = KafkaErrorCode(ofCoordinator: error)
    return code == .invalidProducerEpoch && call.header.version >= version ? .producerFenced : code
  }
}

extension TransactionTable.Phase {
  /// With the states that never show here, where a transaction ends in one step.
  static let kafkaNames = allCases.map(\.kafkaName) + ["PrepareCommit", "PrepareAbort", "PrepareEpochFence", "Dead"]

  var kafkaName: String {
    switch self {
    case .empty: "Empty"
    case .open: "Ongoing"
    case .committed: "CompleteCommit"
    case .aborted: "CompleteAbort"
    }
  }
}
