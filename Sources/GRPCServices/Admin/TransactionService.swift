package import Broker
import CommitLog
import ProgLogAPI
package import RPCServer
import SwiftProtobuf

/// `proglog.admin.v1.Transactions`. Served on the event loop that owns the log.
package struct TransactionService: Sendable {
  package static let name = "proglog.admin.v1.Transactions"

  let transactions: Transactions

  package init(transactions: Transactions) {
    self.transactions = transactions
  }

  package var methods: [RPCMethod] { [.unary("/\(Self.name)/ListOpenTransactions", decoding: listOpen)] }

  @Sendable private func listOpen(_ request: Proglog_Admin_V1_ListOpenTransactionsRequest, _ call: RPCCall) {
    transactions.administer(for: call.caller) { admin in
      guard !call.isEnded else { return }
      var response = Proglog_Admin_V1_ListOpenTransactionsResponse()
      do throws(BrokerError) {
        response.transactions = try admin.list { $0.phase == .open }.map { .init($0, admin.firstOffsets(of: $0)) }
      } catch { return call.finish(RPCStatus(error)) }
      call.respond(with: response)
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
