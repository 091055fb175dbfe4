import Algorithms
import Broker
import KafkaProtocol
import LogFormat
import ReplicatedState

extension KafkaHandlers {
  func describeTransactions(_ request: DescribeTransactionsRequest, _ call: KafkaCall) {
    broker.transactions.administer(for: call.caller) { admin in
      let rows = admin.rows + request.transactionalIDs.count
      call.answer(DescribeTransactionsRequest.self, rows: rows, from: admin.view) { view in
        let transactions = request.transactionalIDs.map(\.value).uniqued(on: { ExactText($0) }).map { name in
          var result = DescribeTransactionsRequest.Transaction.with { $0.transactionalID = name }
          do throws(BrokerError) {
            let (session, partitions) = try view.describe(name)
            (result.state, result.timeoutMilliseconds) = (session.phase.kafkaName, session.timeoutMilliseconds)
            (result.producerID, result.epoch) = (session.producer.id, session.producer.epoch)
            if session.phase == .open { result.startMilliseconds = session.since.milliseconds }
            result.topics = .init(partitions)
          } catch { result.error = KafkaErrorCode(ofCoordinator: error) }
          return result
        }
        return .with { $0.transactions = transactions }
      }
    }
  }
}
