import Basics
import Broker
import NIOCore
import RPCServer
import ReplicaInterface
import Telemetry
import Tracing

/// Decodes, appends and answers the requests of one API, so that Produce and ProduceStream can serve both `log.v1` and
/// `log.v2`.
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

  /// - Parameter trace: the request's, if it is being traced.
  func append(
    _ contents: Contents, from caller: Caller, for call: RPCCall, trace: TraceContext?,
    reportingTo receiver: some ProduceReceiver<Appended>)

  func send(_ appended: Appended, on call: RPCCall)

  func describe(_ appended: Appended, on span: any Span)
}

/// Learns what becomes of one request, on the log's event loop. A value and not two closures, which would be allocated for each record.
protocol ProduceReceiver<Appended> {
  associatedtype Appended

  /// Runs once: what is appended from then on comes after this request.
  func handedOver()

  func complete(_ result: Result<Appended, ProduceRefusal>)
}

/// Answers a call of Produce.
private struct UnaryProduce<Methods: ProduceMethods>: ProduceReceiver {
  let methods: Methods
  let call: RPCCall
  /// The delay of the answer, for a caller that is over its limit.
  let wait: TimeAmount

  func handedOver() {}

  func complete(_ result: Result<Methods.Appended, ProduceRefusal>) {
    guard wait > .zero else { return answer(result) }
    call.eventLoop.assumeIsolated().scheduleTask(in: wait) { answer(result) }
  }

  private func answer(_ result: Result<Methods.Appended, ProduceRefusal>) {
    if let span = call.span { methods.describe(result, on: span) }
    // A call that its client gave up may still have been written; nobody is there to be told.
    guard !call.isEnded else { return }
    call.settle(by: result)
    switch result {
    case .success(let appended):
      methods.send(appended, on: call)
      call.finish(.ok)
    case .failure(let refusal): call.finish(refusal.status)
    }
  }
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
    append(
      contents, from: caller, for: call, trace: call.trace,
      reportingTo: UnaryProduce(methods: self, call: call, wait: wait))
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
