import Broker
import NIOCore
import RPCServer
import ReplicaInterface
import Telemetry
import Tracing

/// What the requests of one API append, and how they are answered: what Produce and ProduceStream need to know of `log.v1`, and of `log.v2`.
protocol ProduceMethods: Sendable {
  associatedtype Contents
  associatedtype Appended

  /// Bytes of one stream that may wait for the disk before its client is made to wait.
  static var maximumUnacknowledgedBytes: Int { get }

  /// - Returns: what to append, and the trace context of the request's sender if it sent one.
  func decode(_ message: ByteBuffer) throws(MalformedMessage) -> (contents: Contents, trace: TraceContext?)

  /// Throws unless the caller may append this now.
  ///
  /// - Returns: how long it has to wait before its next request.
  func admit(_ contents: Contents, bytes: Int, from caller: Caller) throws(BrokerError) -> TimeAmount

  /// Appends it. Both closures run on the log's event loop.
  ///
  /// - Parameters:
  ///   - trace: the request's, if it is being traced.
  ///   - handedOver: runs once: what is appended from then on comes after this.
  func append(
    _ contents: Contents, from caller: Caller, for call: RPCCall, trace: TraceContext?,
    handedOver: @escaping () -> Void,
    completion: @escaping (Result<Appended, ProduceRefusal>) -> Void)

  func send(_ appended: Appended, on call: RPCCall)

  func describe(_ appended: Appended, on span: any Span)
}

/// Why a request was not appended, as its client is told.
struct ProduceRefusal: Error {
  var status: RPCStatus
  /// Clients that follow the leader by asking for it when they connect (proglog's do) would send everything to a former one for ever.
  var isKnownElsewhere = false

  init(_ error: BrokerError, _ gate: Gate, for call: RPCCall) {
    status = gate.status(of: error, for: call)
    if case .notWritten(.notLeader(.some)) = error { isKnownElsewhere = true }
  }
}

extension ProduceMethods {
  /// Produce.
  func produce(_ request: ByteBuffer, _ call: RPCCall) {
    let contents: Contents
    do {
      contents = try decode(request).contents
    } catch {
      return call.finish(.malformed(error))
    }
    let caller = call.caller
    let wait: TimeAmount
    do throws(BrokerError) { wait = try admit(contents, bytes: request.readableBytes, from: caller) } catch {
      return call.finish(RPCStatus(error))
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
      return append(contents, from: caller, for: call, trace: call.trace, handedOver: {}, completion: settle)
    }
    let settleLater: (Result<Appended, ProduceRefusal>) -> Void = { result in
      call.eventLoop.assumeIsolated().scheduleTask(in: wait) { settle(result) }
    }
    append(contents, from: caller, for: call, trace: call.trace, handedOver: {}, completion: settleLater)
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
