import Basics
package import Broker
import GroupProtocols
import LogFormat
import NIOCore
import ProgLogAPI
package import RPCServer
import ReplicaInterface
import SwiftProtobuf

/// `log.v2.Queues`: workers of queues. Served on the event loop that owns the log.
package struct QueueWorkerService: Sendable {
  package static let name = "log.v2.Queues"

  let broker: Broker

  package init(broker: Broker) { self.broker = broker }

  package var methods: [RPCMethod] {
    [
      .unary("/\(Self.name)/Receive", decoding: receive), .unary("/\(Self.name)/Acknowledge", acknowledge),
      .unary("/\(Self.name)/AcknowledgeAndAppend", acknowledgeAndAppend),
      .unary("/\(Self.name)/AcknowledgeAndRequeue", acknowledgeAndRequeue),
    ]
  }

  @Sendable private func receive(_ request: Log_V2_ReceiveRequest, _ call: RPCCall) {
    let poll = QueuePoll(
      request.queue, of: broker.queues, maximumRecords: Int(request.maxRecords),
      wait: call.fitting(.milliseconds(Int64(request.waitMilliseconds))), for: call.caller
    ) { result in
      call.proceed(with: result) { received in
        // The connection counts the answer from here on.
        defer { received.memory?.release() }
        call.send(capacity: QueueMessages.capacity(for: received)) { QueueMessages.write(received, to: &$0) }
        call.finish(.ok)
      }
    }
    call.onCancel = { _ in poll.cancel() }
    call.onDrain = { poll.stopWaiting() }
    poll.start()
  }

  @Sendable private func acknowledge(_ message: ByteBuffer, _ call: RPCCall) {
    open(message, appendTime: nil, call) { request, queue in
      var response = Log_V2_AcknowledgeResponse()
      response.lockMilliseconds = UInt32(queue.settings.lockDuration.nanoseconds / 1_000_000)
      queue.acknowledge(request.verdicts) { result in
        call.proceed(with: result) { ended in
          response.endedReceipts = ended.map { request.verdicts[$0].receipt.description }
          call.respond(with: response)
        }
      }
    }
  }

  @Sendable private func acknowledgeAndAppend(_ message: ByteBuffer, _ call: RPCCall) {
    open(message, appendTime: broker.environment.time, call) { request, queue in
      queue.acknowledge(request.verdicts, appending: request.parts) { result in
        call.proceed(with: result) { offsets in
          call.respond(with: Log_V2_AcknowledgeAndAppendResponse.with { $0.offsets = offsets.map(\.rawValue) })
        }
      }
    }
  }

  @Sendable private func acknowledgeAndRequeue(_ message: ByteBuffer, _ call: RPCCall) {
    open(message, appendTime: nil, call) { request, queue in
      let bytes = Array(message.readableBytesView)
      guard let records = try? Log_V2_AcknowledgeAndRequeueRequest(serializedBytes: bytes).records else {
        return call.finish(.malformed(MalformedMessage("records is not a message of type Records")))
      }
      let requeue = Requeue(
        queue: records.queue, partition: PartitionName(topic: records.topic, index: Int(records.partition)),
        offsets: records.offsets.map { Offset($0) })
      queue.acknowledge(request.verdicts, requeuing: requeue) { error in
        let result: Result<Void, BrokerError> = error.map { .failure($0) } ?? .success(())
        call.proceed(with: result) { call.respond(with: Log_V2_AcknowledgeAndRequeueResponse()) }
      }
    }
  }

  private func open(
    _ message: ByteBuffer, appendTime: Timestamp?, _ call: RPCCall,
    _ next: @escaping (QueueMessages.AcknowledgeRequest, QueueHandle) -> Void
  ) {
    do throws(MalformedMessage) {
      let request = try QueueMessages.decodeAcknowledgeRequest(message, appendTime: appendTime)
      broker.queues.open(request.queue, for: call) { next(request, $0) }
    } catch { call.finish(.malformed(error)) }
  }
}
