import Authorization
import Basics
import Broker
import LogFormat
import NIOCore
import RPCServer
import Telemetry
import Tracing

/// The produce methods of `log.v2`. This is a class because each request's closures capture it.
final class TopicProduceMethods: ProduceMethods {
  /// This is less than for `log.v1`, because producers of other topics wait behind these bytes.
  static let maximumUnacknowledgedBytes = 1 << 20

  private let appender: Appender
  private let gate: Gate

  init(appender: Appender, gate: Gate) {
    self.appender = appender
    self.gate = gate
  }

  func decode(
    _ message: ByteBuffer
  ) throws(MalformedMessage) -> (contents: TopicAppend, trace: TraceContext?) {
    let request = try TopicMessages.decodeProduceRequest(message, now: .now)
    return (request, request.trace)
  }

  func admit(_ request: TopicAppend, bytes: Int, from caller: Caller) throws(BrokerError) -> TimeAmount {
    try gate.permit(.writeTopic, on: request.topic, to: caller)
    return try appender.charge(bytes: bytes, on: request.topic, to: caller)
  }

  func append(
    _ request: TopicAppend, from caller: Caller, for call: RPCCall, trace: TraceContext?,
    reportingTo receiver: some ProduceReceiver<AppendedToTopic>
  ) {
    appender.append(request, by: caller, trace: trace, handedOver: receiver.handedOver) { result in
      receiver.complete(result.mapError { ProduceRefusal($0, self.gate, for: call) })
    }
  }

  func send(_ appended: AppendedToTopic, on call: RPCCall) {
    call.send(capacity: TopicMessages.maximumRangeBytes * appended.ranges.count + 2) {
      TopicMessages.writeProduceResponse(appended.ranges, isDuplicate: appended.isDuplicate, to: &$0)
    }
  }

  func describe(_ appended: AppendedToTopic, on span: any Span) {
    span.updateAttributes { attributes in
      attributes["proglog.records"] = appended.ranges.reduce(0) { $0 + Int64($1.count) }
      attributes["proglog.partitions"] = Int64(appended.ranges.count)
      if appended.isDuplicate { attributes["proglog.duplicate"] = true }
    }
  }
}
