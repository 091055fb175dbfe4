import Authorization
import Basics
import Broker
import LogFormat
import NIOCore
import RPCServer
import ReplicaInterface
import ReplicatedState
import Telemetry
import Tracing

/// The produce methods of `log.v1`. This is a class because each record's closures capture it.
final class LogProduceMethods: ProduceMethods {
  /// A few full batches, so that the disk always has work.
  static let maximumUnacknowledgedBytes = 4 << 20

  static let topic = TopicName.log.rawValue

  private let partition: Partition
  private let appender: Appender
  private let gate: Gate

  init(partition: Partition, appender: Appender, gate: Gate) {
    self.partition = partition
    self.appender = appender
    self.gate = gate
  }

  /// Whether its caller may append was asked when the call began, which for a stream may be long ago.
  func admit(_ contents: ProduceContents, bytes: Int, from caller: Caller) throws(BrokerError) -> TimeAmount {
    try gate.permitAgain(.writeTopic, on: Self.topic, to: caller)
    return try appender.charge(bytes: bytes, on: Self.topic, to: caller)
  }

  func decode(_ message: ByteBuffer) throws(MalformedMessage) -> (contents: ProduceContents, trace: TraceContext?) {
    let request = try LogMessages.decodeProduceRequest(message)
    return (request.contents, request.trace)
  }

  @inline(__always)
  func append(
    _ contents: ProduceContents, from caller: Caller, for call: RPCCall, trace: TraceContext?,
    reportingTo receiver: some ProduceReceiver<AppendedRecords>
  ) {
    // The most frequent request, with one closure instead of two.
    if case .record(let value) = contents {
      partition.append(value, trace: trace) { [bytes = value.readableBytes] result in
        self.partition.count(result, records: 1, bytes: bytes)
        receiver.complete(
          result.map { AppendedRecords(first: $0, count: nil) }.mapError {
            ProduceRefusal(.notWritten($0), self.gate, for: call)
          })
      }
      return receiver.handedOver()
    }
    if case .batch(let bytes) = contents {
      return partition.append(batch: bytes, by: caller, gate: gate, trace: trace, handedOver: receiver.handedOver) {
        receiver.complete($0.mapError { ProduceRefusal($0, self.gate, for: call) })
      }
    }
    partition.append(contents, trace: trace, handedOver: receiver.handedOver) { result in
      receiver.complete(result.mapError { ProduceRefusal(.notWritten($0), self.gate, for: call) })
    }
  }

  func send(_ appended: AppendedRecords, on call: RPCCall) {
    call.send(capacity: LogMessages.maximumOverheadBytes) { buffer in
      guard let count = appended.count else {
        return LogMessages.writeProduceResponse(
          offset: appended.first.offset, isDuplicate: appended.first.isDuplicate, to: &buffer)
      }
      LogMessages.writeProduceResponse(
        offset: appended.first.offset, count: count, term: appended.first.term,
        isDuplicate: appended.first.isDuplicate, to: &buffer)
    }
  }

  func describe(_ appended: AppendedRecords, on span: any Span) {
    span.updateAttributes { attributes in
      attributes["proglog.offset"] = Int64(clamping: appended.first.offset.rawValue)
      attributes["proglog.records"] = Int64(appended.count ?? 1)
      if appended.first.isDuplicate { attributes["proglog.duplicate"] = true }
    }
  }
}
