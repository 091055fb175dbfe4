package import Broker
import LogFormat
import ProgLogAPI
package import RPCServer
import ReplicatedState
import SwiftProtobuf

/// `proglog.admin.v1.Transactions`. Served on the event loop that owns the log.
package struct TransactionService: Sendable {
  package static let name = "proglog.admin.v1.Transactions"

  let transactions: Transactions
  let longWork: LongWork

  package init(transactions: Transactions, longWork: LongWork) {
    self.longWork = longWork
    self.transactions = transactions
  }

  package var methods: [RPCMethod] { [.unary("/\(Self.name)/ListOpenTransactions", decoding: listOpen)] }

  @Sendable private func listOpen(_ request: Proglog_Admin_V1_ListOpenTransactionsRequest, _ call: RPCCall) {
    transactions.administer(for: call.caller) { admin in
      guard !call.isEnded else { return }
      func snapshot() -> Result<TransactionView, BrokerError> {
        let view = admin.view()
        return view.unavailable.map { .failure($0) } ?? .success(view)
      }
      call.respond(as: longWork.request(for: call), rows: admin.rows, from: snapshot) { view in
        let open = (try? view.list { $0.phase == .open }) ?? []
        return Proglog_Admin_V1_ListOpenTransactionsResponse.with {
          $0.transactions = open.map { .init($0, view.firstOffsets(of: $0)) }
        }
      }
    }
  }
}

extension Proglog_Admin_V1_OpenTransaction {
  fileprivate init(_ session: TransactionTable.Session, _ starts: [(partition: PartitionName, offset: Offset?)]) {
    self.init()
    (transactionalID, producerID, producerEpoch) = (session.name, session.producer.id, Int32(session.producer.epoch))
    (startMilliseconds, timeoutMilliseconds) = (session.since.milliseconds, session.timeoutMilliseconds)
    partitions = starts.map { start in
      .with {
        ($0.topic, $0.partition) = (start.partition.topic, UInt32(start.partition.index))
        if let offset = start.offset { $0.firstOffset = offset.rawValue }
      }
    }
  }
}
