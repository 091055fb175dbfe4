import Authorization
import CommitLog
import NIOCore
import RPCServer
import Telemetry
import Tracing

/// What the requests of one API append, and how they are answered: what Produce and ProduceStream need to know of `log.v1`, and of `log.v2`.
protocol ProduceMethods: Sendable {
  associatedtype Contents
  associatedtype Appended

  /// Bytes of one stream that may wait for the disk before its client is made to wait.
  static var maximumUnacknowledgedBytes: Int { get }

  /// nil: everybody may append as much as there is room for.
  var limiter: UsageLimiter? { get }

  /// - Returns: what to append, and the trace context of the request's sender if it sent one.
  func decode(_ message: ByteBuffer) throws(MalformedMessage) -> (contents: Contents, trace: TraceContext?)

  /// The topic that a request is about, if its caller may append to it.
  func topic(of contents: Contents, for call: RPCCall) throws(RPCStatus) -> String

  /// Appends it. Both closures run on the log's event loop.
  ///
  /// - Parameters:
  ///   - trace: the request's, if it is being traced.
  ///   - handedOver: runs once: what is appended from then on comes after this.
  func append(
    _ contents: Contents, for call: RPCCall, trace: TraceContext?, handedOver: @escaping () -> Void,
    completion: @escaping (Result<Appended, ProduceRefusal>) -> Void)

  func send(_ appended: Appended, on call: RPCCall)

  func describe(_ appended: Appended, on span: any Span)
}

/// Why a request was not appended, as its client is told.
struct ProduceRefusal: Error {
  var status: RPCStatus
  /// Clients that follow the leader by asking for it when they connect (proglog's do) would send everything to a former one for ever.
  var isKnownElsewhere = false
}

extension ProduceMethods {
  /// Whether a request may be carried out.
  /// - Returns: how long its caller has to wait before the next request.
  func admit(_ contents: Contents, bytes: Int, for call: RPCCall) throws(RPCStatus) -> TimeAmount {
    let topic = try topic(of: contents, for: call)
    return try limiter?.charge(.produce, bytes: bytes, on: topic, by: call) ?? .zero
  }

  /// Produce.
  func produce(_ request: ByteBuffer, _ call: RPCCall) {
    let contents: Contents
    do {
      contents = try decode(request).contents
    } catch {
      return call.finish(.malformed(error))
    }
    let wait: TimeAmount
    do throws(RPCStatus) { wait = try admit(contents, bytes: request.readableBytes, for: call) } catch {
      return call.finish(error)
    }
    let settle: (Result<Appended, ProduceRefusal>) -> Void = { result in
      if let span = call.span { describe(result, on: span) }
      // A call that its client gave up may still have been written; nobody is there to be told.
      guard !call.isEnded else { return }
      call.settle(by: result)
      switch result {
      case .success(let appended):
        send(appended, on: call)
        call.finish(.ok)
      case .failure(let refusal): call.finish(refusal.status)
      }
    }
    guard wait > .zero else {
      return append(contents, for: call, trace: call.trace, handedOver: {}, completion: settle)
    }
    let settleLater: (Result<Appended, ProduceRefusal>) -> Void = { result in
      call.eventLoop.assumeIsolated().scheduleTask(in: wait) { settle(result) }
    }
    append(contents, for: call, trace: call.trace, handedOver: {}, completion: settleLater)
  }

  func describe(_ result: Result<Appended, ProduceRefusal>, on span: any Span) {
    switch result {
    case .success(let appended): describe(appended, on: span)
    case .failure(let refusal): span.setStatus(SpanStatus(code: .error, message: refusal.status.message))
    }
  }
}

extension RPCCall {
  func settle(by result: Result<some Any, ProduceRefusal>) {
    switch result {
    case .success: settleConnection()
    case .failure(let refusal): if refusal.isKnownElsewhere { unsettleConnection() }
    }
  }
}

/// What `log.v1` appends. A class, for each record's closures hold it.
final class LogProduceMethods: ProduceMethods {
  /// A few full batches, so that the disk always has work.
  static let maximumUnacknowledgedBytes = 4 << 20

  let log: any RecordLog
  let access: TopicAccess
  let limiter: UsageLimiter?
  let addresses: ClientAddresses

  init(log: any RecordLog, access: TopicAccess, limiter: UsageLimiter?, addresses: ClientAddresses) {
    self.log = log
    self.access = access
    self.limiter = limiter
    self.addresses = addresses
  }

  /// Whether its caller may append was asked when the call began, which for a stream may be long ago.
  func topic(of contents: ProduceContents, for call: RPCCall) throws(RPCStatus) -> String {
    let topic = TopicName.log.rawValue
    if let refusal = access.withdrawal(of: .produce, on: topic, from: call) { throw refusal }
    return topic
  }

  func decode(_ message: ByteBuffer) throws(MalformedMessage) -> (contents: ProduceContents, trace: TraceContext?) {
    let request = try LogMessages.decodeProduceRequest(message)
    return (request.contents, request.trace)
  }

  @inline(__always)
  func append(
    _ contents: ProduceContents, for call: RPCCall, trace: TraceContext?, handedOver: @escaping () -> Void,
    completion: @escaping (Result<AppendedRecords, ProduceRefusal>) -> Void
  ) {
    // The most frequent request, with one closure instead of two.
    if case .record(let value) = contents {
      log.produce(value, trace: trace) { result in
        completion(
          result.map { AppendedRecords(place: $0, count: nil) }.mapError {
            ProduceRefusal($0, self.addresses, for: call)
          })
      }
      return handedOver()
    }
    log.append(contents, trace: trace, handedOver: handedOver) { result in
      completion(result.mapError { ProduceRefusal($0, self.addresses, for: call) })
    }
  }

  func send(_ appended: AppendedRecords, on call: RPCCall) {
    call.send(capacity: LogMessages.maximumOverheadBytes) { buffer in
      guard let count = appended.count else {
        return LogMessages.writeProduceResponse(
          offset: appended.place.offset, isDuplicate: appended.place.isDuplicate, to: &buffer)
      }
      LogMessages.writeProduceResponse(
        offset: appended.place.offset, count: count, term: appended.place.term,
        isDuplicate: appended.place.isDuplicate, to: &buffer)
    }
  }

  func describe(_ appended: AppendedRecords, on span: any Span) {
    span.updateAttributes { attributes in
      attributes["proglog.offset"] = Int64(clamping: appended.place.offset.rawValue)
      attributes["proglog.records"] = Int64(appended.count ?? 1)
      if appended.place.isDuplicate { attributes["proglog.duplicate"] = true }
    }
  }
}

extension ProduceRefusal {
  init(_ error: ProduceError, _ addresses: ClientAddresses, for call: RPCCall) {
    status = RPCStatus(error.addressed(by: addresses, for: call.authority))
    if case .notLeader(.some) = error { isKnownElsewhere = true }
  }
}
