import CommitLog
import Raft
import Telemetry
import Tracing

/// Reports events to ``ProposalTraces`` and exports its spans. While no request is being traced, each call only checks that.
extension Replica {
  private var now: UInt64 { DefaultTracerClock.now.nanosecondsSinceEpoch }

  func keep(_ spans: [FinishedSpan]) {
    guard let spanBuffer else { return }
    for span in spans { spanBuffer.add(span) }
  }

  func follow(_ trace: TraceContext?) {
    guard let trace, spanBuffer != nil else { return }
    state.proposals.traces.received(trace, at: now)
  }

  /// - Parameter update: tells the traces what happened at the given time, and returns the spans that ended with it.
  func updateTraces(_ update: (inout ProposalTraces, UInt64) -> [FinishedSpan]) {
    guard !state.proposals.traces.isEmpty else { return }
    keep(update(&state.proposals.traces, now))
  }

  func followMessage(_ message: Message, to member: Peer) {
    guard !state.proposals.traces.isEmpty, case .appendRequest(let request) = message,
      let first = request.batches.first,
      let last = request.batches.last
    else { return }
    state.proposals.traces.sent(first.index...last.index, to: member, at: now)
  }

  func followAnswer(_ message: Message, from member: Peer) {
    guard !state.proposals.traces.isEmpty, case .appendResponse(let response) = message,
      case .accepted(_, let flushed) = response.result
    else { return }
    keep(state.proposals.traces.acknowledged(through: flushed.index, by: member, at: now))
  }

  /// Makes metrics recorded by `measure` refer to a traced request of this commit, if there is one.
  func withTraceOfCommit(through index: LogIndex, _ measure: () -> Void) {
    guard !state.proposals.traces.isEmpty, let trace = state.proposals.traces.trace(uncommittedThrough: index) else {
      return measure()
    }
    var context = ServiceContext.topLevel
    context.traceContext = trace
    ServiceContext.withValue(context, operation: measure)
  }
}
