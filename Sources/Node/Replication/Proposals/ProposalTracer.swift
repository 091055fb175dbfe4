import LogFormat
import Raft
import Telemetry
import Tracing

/// Reports events to ``ProposalTraces`` and exports its spans. While no request is being traced, each call only checks that.
final class ProposalTracer {
  private let spanBuffer: SpanBuffer
  private var traces = ProposalTraces()

  init(spanBuffer: SpanBuffer) { self.spanBuffer = spanBuffer }

  private var now: UInt64 { DefaultTracerClock.now.nanosecondsSinceEpoch }

  func received(_ trace: TraceContext) { traces.received(trace, at: now) }

  func refused() { traces.refused() }

  /// - Parameter change: tells the traces what happened at the given time, and returns the spans that ended with it.
  func update(_ change: (inout ProposalTraces, UInt64) -> [FinishedSpan]) {
    guard !traces.isEmpty else { return }
    let now = now
    for span in change(&traces, now) { spanBuffer.add(span) }
  }

  func traceSent(_ message: Message, to member: Peer) {
    guard !traces.isEmpty, case .appendRequest(let request) = message, let first = request.batches.first,
      let last = request.batches.last
    else { return }
    traces.sent(first.index...last.index, to: member, at: now)
  }

  func traceReceived(_ message: Message, from member: Peer) {
    guard !traces.isEmpty, case .appendResponse(let response) = message,
      case .accepted(_, let flushed) = response.result
    else { return }
    update { $0.acknowledged(through: flushed.index, by: member, at: $1) }
  }

  /// Makes metrics recorded by `measure` refer to a traced request of this commit, if there is one.
  func withTraceOfCommit(through index: LogIndex, _ measure: () -> Void) {
    guard !traces.isEmpty, let trace = traces.trace(uncommittedThrough: index) else { return measure() }
    var context = ServiceContext.topLevel
    context.traceContext = trace
    ServiceContext.withValue(context, operation: measure)
  }
}
