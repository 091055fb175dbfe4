import Broker
import NIOCore
import RPCServer
import Telemetry
import Tracing

/// One ProduceStream call: an answer for every request, in their order, and back-pressure by bytes.
final class ProduceStreamHandler<Methods: ProduceMethods>: RPCCallHandler {
  private struct Request: ProduceReceiver {
    let stream: ProduceStreamHandler
    let number: Int
    let bytes: Int
    /// Before the next request is read, for a caller that is over its limit.
    let wait: TimeAmount
    let span: RecordedSpan?

    func handedOver() { wait > .zero ? stream.takeNext(after: wait) : stream.takeNext() }

    func complete(_ result: Result<Methods.Appended, ProduceRefusal>) {
      if let span {
        stream.methods.describe(result, on: span)
        span.end()
      }
      stream.complete(result, request: number, bytes: bytes)
    }
  }

  private let methods: Methods
  private let tracer: SpanTracer?
  private let call: RPCCall
  private let caller: Caller
  private var unacknowledgedRequests = 0
  private var unacknowledgedBytes = 0
  private var isPaused = false
  /// A compressed batch is being looked into. What comes after it waits, to be appended after it.
  private var isHandingOver = false
  private var requestHasEnded = false
  /// Requests handed to the log; each has its position in the stream as its number.
  private var requests = 0
  private var answered = 0
  /// By request. Records for `log` and for topics are in different entries, so a request may complete before an earlier one.
  private var earlyAnswers: [Int: Methods.Appended] = [:]
  /// Why the stream ends early, and at which request; sent once those before it have been answered.
  private var failure: (request: Int, status: RPCStatus)?

  init(_ methods: Methods, tracer: SpanTracer?, call: RPCCall) {
    self.methods = methods
    self.tracer = tracer
    self.call = call
    caller = call.caller
    call.sendHeaders { [weak self] in self?.requests == 0 }
  }

  // Called through a protocol, so that it would otherwise look up its types for each record.
  @specialized(where Methods == LogProduceMethods)
  @specialized(where Methods == TopicProduceMethods)
  func receive(_ message: ByteBuffer) {
    guard failure == nil else { return }
    do {
      let decoded = try methods.decode(message)
      let bytes = message.readableBytes
      let wait: TimeAmount
      do throws(BrokerError) { wait = try methods.admit(decoded.contents, bytes: bytes, from: caller) } catch {
        fail(at: requests, RPCStatus(error))
        return finishIfDone()
      }
      let request = requests
      requests += 1
      unacknowledgedRequests += 1
      unacknowledgedBytes += bytes
      isHandingOver = true
      let span = tracer?.followPart("request", of: call, below: decoded.trace)
      methods.append(
        decoded.contents, from: caller, for: call, trace: span?.traceContext,
        reportingTo: Request(stream: self, number: request, bytes: bytes, wait: wait, span: span))
    } catch {
      fail(at: requests, .malformed(error))
    }
    pauseOrResume()
    finishIfDone()
  }

  private func takeNext(after wait: TimeAmount) {
    call.eventLoop.assumeIsolated().scheduleTask(in: wait) { self.takeNext() }
  }

  private func takeNext() {
    isHandingOver = false
    pauseOrResume()
  }

  func receiveEnd() {
    requestHasEnded = true
    finishIfDone()
  }

  func writabilityChanged() { pauseOrResume() }

  func serverIsDraining() {
    fail(at: requests, RPCStatus(.unavailable, "the server is shutting down or replacing a connection; call again"))
    finishIfDone()
  }

  /// The stream ends at its first request that failed, whenever that is known.
  private func fail(at request: Int, _ status: RPCStatus) {
    if let failure, failure.request <= request { return }
    failure = (request, status)
  }

  private func complete(_ result: Result<Methods.Appended, ProduceRefusal>, request: Int, bytes: Int) {
    unacknowledgedRequests -= 1
    unacknowledgedBytes -= bytes
    guard !call.isEnded else { return }
    call.settle(by: result)
    switch result {
    case .success(let appended): answer(request, with: appended)
    case .failure(let refusal): fail(at: request, refusal.status)
    }
    pauseOrResume()
    finishIfDone()
  }

  /// Clients match answers to requests by their order. What was appended after a request that failed gets none: it would be taken
  /// for the answer of the one that failed.
  private func answer(_ request: Int, with appended: Methods.Appended) {
    guard request == answered else { return earlyAnswers[request] = appended }
    methods.send(appended, on: call)
    answered += 1
    while !earlyAnswers.isEmpty, !call.isEnded, let next = earlyAnswers.removeValue(forKey: answered) {
      methods.send(next, on: call)
      answered += 1
    }
  }

  private func pauseOrResume() {
    let shouldPause =
      isHandingOver || unacknowledgedBytes >= Methods.maximumUnacknowledgedBytes || !call.isWritable
    guard shouldPause != isPaused, !call.isEnded else { return }
    isPaused = shouldPause
    if shouldPause { call.pauseReading() } else { call.resumeReading() }
  }

  private func finishIfDone() {
    guard unacknowledgedRequests == 0, requestHasEnded || failure != nil, !call.isEnded else { return }
    call.finish(failure?.status ?? .ok)
  }
}
