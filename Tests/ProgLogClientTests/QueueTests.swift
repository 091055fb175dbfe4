import ProgLogAPI
import RPCServer
import SwiftProtobuf
import Testing

@testable import ProgLogClient

extension FakeLog {
  /// Only the receipt `held` has a lock.
  func queueMethods(of node: Int) -> [RPCMethod] {
    [
      self.unary("Acknowledge", node, path: "/log.v2.Queues/Acknowledge") { (request: Log_V2_AcknowledgeRequest) in
        Log_V2_AcknowledgeResponse.with {
          $0.endedReceipts = request.acknowledgements.map(\.receipt).filter { $0 != "held" }
        }
      },
      self.unary("Acknowledge", node, path: "/log.v2.Queues/AcknowledgeAndAppend") {
        (request: Log_V2_AcknowledgeAndAppendRequest) -> Log_V2_AcknowledgeAndAppendResponse in
        guard request.acknowledgements[0].receipt == "held" else {
          throw RPCStatus(.aborted, "no", reason: "LOCK_ENDED", [:])
        }
        return .with { $0.offsets = [7] }
      },
    ]
  }
}

@Suite struct QueueTests {
  @Test(arguments: [false, true])
  func `An acknowledgement is only said to have failed if no attempt can have succeeded`(appends: Bool) async throws {
    let lost = RPCStatus(.unavailable, "lost", reason: "LEADERSHIP_LOST", [:])
    let busy = RPCStatus(.resourceExhausted, "busy", reason: "OVERLOADED", [:])
    let denied = RPCStatus(.permissionDenied, "no")
    let cases: [(failures: [RPCStatus?], receipt: String, outcome: String)] = [
      ([], "held", "done"), ([lost], "held", "done"), ([], "ended", "ended"), ([busy], "ended", "ended"),
      ([lost], "ended", "unknown"), ([denied], "held", "refused"), ([lost, denied], "held", "unknown"),
    ]
    let log = FakeLog()
    let record = ConsumedRecord(topic: "jobs", partition: 0, offset: 0, record: TopicRecord(value: "a"))
    let result = PartitionAppend(topic: "results", partition: 0, records: [record.record])
    try await log.serve { client in
      for (failures, receipt, expected) in cases {
        log.update { $0.failures["Acknowledge"] = failures }
        let job = QueueJob(queue: "jobs", receipt: receipt, record: record, deliveryCount: 1, lockDuration: .zero)
        var outcome = "done"
        do {
          if appends {
            try await client.acknowledge([.accept(job)], in: "jobs", appending: [result])
          } else {
            try await client.accept(job)
          }
        } catch let error as QueueLockError {
          outcome = error.isOutcomeUnknown ? "unknown" : "ended"
        } catch ProgLogError.server { outcome = "refused" }
        #expect(outcome == expected, "\(receipt) after \(failures)")
      }
    }
  }
}
