import Authorization
import CommitLog
import NIOCore
import ProgLogAPI
import RPCServer
import SwiftProtobuf
import Telemetry

/// `log.v2.Log`, served on the event loop that owns the log.
struct TopicService: Sendable {
  static let name = "log.v2.Log"

  let directory: TopicDirectory
  let access: TopicAccess
  var limiter: UsageLimiter?
  let addresses: ClientAddresses
  /// nil when tracing is off.
  var tracer: SpanTracer?

  var methods: [RPCMethod] {
    let producing = TopicProduceMethods(
      directory: directory, access: access, limiter: limiter, addresses: addresses)
    return [
      .unary("/\(Self.name)/Produce", producing.produce),
      RPCMethod("/\(Self.name)/ProduceStream") { ProduceStreamHandler(producing, tracer: tracer, call: $0) },
      .unary("/\(Self.name)/Consume") { startConsuming(.unary, $0, $1) },
      .serverStreaming("/\(Self.name)/ConsumeStream") { startConsuming(.stream, $0, $1) },
      .unary("/\(Self.name)/FindOffset", findOffset),
    ]
  }

  private func startConsuming(_ kind: ConsumeCallKind, _ message: ByteBuffer, _ call: RPCCall) {
    let request: TopicMessages.ConsumeRequest
    do {
      request = try TopicMessages.decodeConsumeRequest(message)
    } catch {
      return call.finish(.malformed(error))
    }
    withReader(of: request.partition, in: request.topic, call) { reader in
      ConsumeCall(
        kind, TopicConsumeSession(reader, request), call: call, topic: request.topic, access: access,
        limiter: limiter, tracer: tracer
      ).start()
    }
  }

  /// Goes on with what the partition is read from, if there is one and the caller may read it.
  private func withReader(
    of partition: UInt32, in topic: String, _ call: RPCCall, _ next: @escaping (any PartitionReader) -> Void
  ) {
    if let refusal = access.refusal(of: .consume, on: topic, to: call) { return call.finish(refusal) }
    directory.find(topic) { found in
      guard !call.isEnded else { return }
      do throws(TopicLookupError) {
        next(try directory.reader(of: partition, in: try found.get()))
      } catch {
        call.finish(access.status(of: error, for: call))
      }
    }
  }

  // MARK: Where to begin

  @Sendable private func findOffset(_ message: ByteBuffer, _ call: RPCCall) {
    let request: Log_V2_FindOffsetRequest
    do {
      request = try Log_V2_FindOffsetRequest(serializedBytes: Array(message.readableBytesView))
    } catch {
      return call.finish(RPCStatus(.invalidArgument, "the request is malformed: \(error)"))
    }
    withReader(of: request.partition, in: request.topic, call) { reader in
      switch request.place {
      case .earliest(true): respond(reader, call) { $0.start }
      case .latest(true): confirmEnd(reader, call) { respond(reader, call) { $0.end } }
      case .timeMilliseconds(let time): find(Timestamp(milliseconds: time), in: reader, call, isConfirmed: false)
      case .earliest(false), .latest(false), nil:
        call.finish(
          RPCStatus(.invalidArgument, "the time is missing: set time_milliseconds, or earliest or latest to true"))
      }
    }
  }

  private func find(_ time: Timestamp, in reader: any PartitionReader, _ call: RPCCall, isConfirmed: Bool) {
    reader.offset(at: time).assumeIsolated().whenComplete { result in
      guard !call.isEnded else { return }
      switch result {
      // A record of that time or later may be on its way here.
      case .success(let offset) where offset == reader.extent?.end && !isConfirmed:
        confirmEnd(reader, call) { find(time, in: reader, call, isConfirmed: true) }
      case .success(let offset): respond(reader, call) { _ in offset }
      case .failure(let error): call.finish(.timeNotFound(time.milliseconds, error))
      }
    }
  }

  /// Goes on once the end here is not behind what was acknowledged before the call.
  private func confirmEnd(_ reader: any PartitionReader, _ call: RPCCall, _ next: @escaping () -> Void) {
    reader.confirmEnd { result in
      guard !call.isEnded else { return }
      switch result {
      case .success: next()
      case .failure(let error): call.finish(RPCStatus(error))
      }
    }
  }

  private func respond(_ reader: any PartitionReader, _ call: RPCCall, _ place: (LogExtent) -> Offset) {
    guard let extent = reader.extent else { return call.finish(.partitionIsGone) }
    var response = Log_V2_FindOffsetResponse()
    response.offset = place(extent).rawValue
    response.startOffset = extent.start.rawValue
    response.endOffset = extent.end.rawValue
    call.respond(with: response)
  }
}
