import Broker
import KafkaProtocol
import LogFormat
import ReplicaInterface
import ReplicatedState

extension KafkaHandlers {
  func listTransactions(_ request: ListTransactionsRequest, _ call: KafkaCall) {
    // A follower's empty list would pass for the cluster's.
    guard !hasLostLeader else {
      return call.answer(ListTransactionsRequest.self, .with { $0.error = .coordinatorNotAvailable })
    }
    broker.transactions.administer(for: call.caller) { [self] admin in
      let pattern = request.pattern ?? ""
      // Compiling a pattern can take long however few IDs there are.
      let rows = pattern.isEmpty ? admin.rows + request.states.count + request.producerIDs.count : .max
      call.answer(ListTransactionsRequest.self, rows: rows, from: admin.view) { [self, address = call.address] view in
        var response = Self.transactions(for: request, in: view, at: environment.time)
        guard !pattern.isEmpty, response.error == .none else { return response }
        do throws(TransactionPattern.Invalid) {
          response.transactions = try TransactionPattern.select(
            response.transactions, matching: pattern, by: \.transactionalID)
        } catch {
          report(error.reason, "transaction", address)
          return .with { $0.error = .invalidRegularExpression }
        }
        return response
      }
    }
  }

  /// Without regard to the request's pattern.
  private static func transactions(
    for request: ListTransactionsRequest, in view: TransactionView, at now: Timestamp
  ) -> ListTransactionsRequest.Response {
    var response = ListTransactionsRequest.Response()
    let known = NameFilter(TransactionTable.Phase.kafkaNames.map { Text($0) })
    response.unknownStates = request.states.filter { !known.admits($0.value) }
    let states = NameFilter(request.states)
    let phases = TransactionTable.Phase.allCases.filter { states.admits($0.kafkaName) }
    let producers = Set(request.producerIDs.map(\.value))
    do throws(BrokerError) {
      let sessions = try view.list {
        phases.contains($0.phase) && (producers.isEmpty || producers.contains($0.producer.id))
          && $0.isOlder(thanMilliseconds: request.durationMilliseconds, at: now)
      }
      response.transactions = sessions.map { session in
        .with {
          ($0.transactionalID, $0.producerID, $0.state) = (session.name, session.producer.id, session.phase.kafkaName)
        }
      }
    } catch { response.error = KafkaErrorCode(ofList: error) }
    return response
  }
}

extension TransactionTable.Session {
  /// As in Kafka, an ID without a transaction is older than any duration. A transaction that has ended counts from its end, since its
  /// start is not kept.
  fileprivate func isOlder(thanMilliseconds duration: Int64, at now: Timestamp) -> Bool {
    duration < 0 || phase == .empty || age(at: now) > .milliseconds(duration)
  }
}
