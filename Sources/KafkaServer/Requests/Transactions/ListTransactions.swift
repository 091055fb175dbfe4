import Broker
import CommitLog
import KafkaProtocol

extension KafkaHandlers {
  func listTransactions(_ request: ListTransactionsRequest, _ call: KafkaCall) {
    broker.transactions.administer(for: call.caller) { admin in
      var response = ListTransactionsRequest.Response()
      response.unknownStates = request.states.filter { state in
        !TransactionTable.Phase.kafkaNames.contains { [state].admits($0) }
      }
      let phases = TransactionTable.Phase.allCases.filter { request.states.admits($0.kafkaName) }
      let producers = Set(request.producerIDs.map(\.value))
      do throws(BrokerError) {
        let sessions = try admin.list {
          phases.contains($0.phase) && (producers.isEmpty || producers.contains($0.producer.id))
        }
        response.transactions = sessions.map { session in
          .with {
            ($0.transactionalID, $0.producerID, $0.state) = (session.name, session.producer.id, session.phase.kafkaName)
          }
        }
      } catch { response.error = KafkaErrorCode(ofList: error) }
      call.answer(ListTransactionsRequest.self, response)
    }
  }
}
