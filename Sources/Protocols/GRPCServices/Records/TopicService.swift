package import Broker
import LogFormat
import NIOCore
import ProgLogAPI
package import RPCServer
import ReplicaInterface
import SwiftProtobuf
package import Telemetry

/// `log.v2.Log`, served on the event loop that owns the log.
package struct TopicService: Sendable {
  package static let name = "log.v2.Log"

  let broker: Broker
  let pacer: (any RPCPacer)?
  /// nil when tracing is off.
  var tracer: SpanTracer?

  package init(broker: Broker, pacer: (any RPCPacer)? = nil, tracer: SpanTracer? = nil) {
    self.pacer = pacer
    self.broker = broker
    self.tracer = tracer
  }

  package var methods: [RPCMethod] {
    let producing = TopicProduceMethods(appender: broker.appender, gate: broker.gate)
    return [
      .unary("/\(Self.name)/Produce", producing.produce),
      RPCMethod("/\(Self.name)/ProduceStream") { ProduceStreamHandler(producing, tracer: tracer, call: $0) },
      .unary("/\(Self.name)/Append", append),
      .unary("/\(Self.name)/Consume") { startConsuming(.unary, $0, $1) },
      .serverStreaming("/\(Self.name)/ConsumeStream") { startConsuming(.stream, $0, $1) },
      .unary("/\(Self.name)/FindOffset", decoding: findOffset),
    ]
  }

  @Sendable private func append(_ message: ByteBuffer, _ call: RPCCall) {
    let request: ConditionalAppend
    do {
      request = try TopicMessages.decodeAppendRequest(message, now: broker.environment.time)
    } catch {
      return call.finish(.malformed(error))
    }
    broker.conditionalAppender.append(request, by: call.caller) { result in
      // A call that its client gave up may still have been written; nobody is there to be told.
      guard !call.isEnded else { return }
      let answer = result.mapError { ProduceRefusal($0, broker.gate, for: call) }
      call.settle(by: answer)
      switch answer {
      case .success(let offsets):
        call.respond(with: Log_V2_AppendResponse.with { $0.offsets = offsets.map(\.rawValue) })
      case .failure(let refusal): call.finish(refusal.status)
      }
    }
  }

  private func startConsuming(_ kind: ConsumeCallKind, _ message: ByteBuffer, _ call: RPCCall) {
    let request: TopicMessages.ConsumeRequest
    do {
      request = try TopicMessages.decodeConsumeRequest(message)
    } catch {
      return call.finish(.malformed(error))
    }
    withPartition(request.partition, of: request.topic, call) { partition in
      ConsumeCall.start(
        kind, call, on: partition, of: request.topic,
        into: TopicConsumeBuffer(limits: request.limits, from: request.offset),
        wait: ConsumeRequest.wait(milliseconds: request.waitMilliseconds), gate: broker.gate, pacer: pacer,
        tracer: tracer)
    }
  }

  @Sendable private func findOffset(_ request: Log_V2_FindOffsetRequest, _ call: RPCCall) {
    withPartition(request.partition, of: request.topic, call) { partition in
      let position: StartPosition
      switch request.place {
      case .earliest(true): position = .earliest
      case .latest(true): position = .latest
      case .timeMilliseconds(let time): position = .time(Timestamp(milliseconds: time))
      case .earliest(false), .latest(false), nil:
        return call.finish(
          RPCStatus(.invalidArgument, "the time is missing: set time_milliseconds, or earliest or latest to true"))
      }
      call.respond(withOffsetAt: position, in: partition, askedTime: request.timeMilliseconds) { found in
        Log_V2_FindOffsetResponse.with {
          ($0.offset, $0.startOffset, $0.endOffset) = (
            found.offset.rawValue, found.extent.start.rawValue, found.extent.end.rawValue
          )
        }
      }
    }
  }

  /// Goes on if there is such a partition and the caller may read it.
  private func withPartition(_ index: UInt32, of topic: String, _ call: RPCCall, _ next: @escaping (Partition) -> Void)
  {
    broker.catalog.findPartition(Int(index), of: topic, for: call.caller) { found in
      guard !call.isEnded else { return }
      switch found {
      case .success(let partition): next(partition)
      case .failure(let error): call.finish(RPCStatus(error))
      }
    }
  }
}
