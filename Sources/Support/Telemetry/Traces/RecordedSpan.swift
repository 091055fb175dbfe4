import Basics
import Synchronization
package import Tracing

/// A span in progress. One that is not sampled only propagates its context.
package final class RecordedSpan: Tracing.Span {
  private struct State {
    var span: FinishedSpan
    var attributes: SpanAttributes = [:]
    var hasEnded = false
  }

  /// Limits per span. Excess items are dropped and longer texts truncated.
  private enum Limit {
    static let attributes = 128
    static let events = 128
    static let links = 128
    static let textBytes = 4 << 10
  }

  package let context: ServiceContext
  package let traceContext: TraceContext
  private let buffer: SpanBuffer
  private let state: Mutex<State>

  init(
    _ name: String, _ own: TraceContext, parent: SpanID?, kind: SpanKind, start: UInt64, into buffer: SpanBuffer,
    _ context: ServiceContext? = nil
  ) {
    if let context {
      self.context = context
    } else {
      var context = ServiceContext.topLevel
      context.traceContext = own
      self.context = context
    }
    traceContext = own
    self.buffer = buffer
    state = Mutex(
      State(span: FinishedSpan(context: own, parent: parent, name: name, kind: kind, start: start, end: start)))
  }

  package var isRecording: Bool { traceContext.isSampled && !state.withLock { $0.hasEnded } }

  private func change(_ body: (inout State) -> Void) {
    guard traceContext.isSampled else { return }
    state.withLock { if !$0.hasEnded { body(&$0) } }
  }

  package var operationName: String {
    get { state.withLock { $0.span.name } }
    set { change { $0.span.name = newValue } }
  }

  package var attributes: SpanAttributes {
    get { state.withLock { $0.attributes } }
    set { change { $0.attributes = newValue } }
  }

  package func setStatus(_ status: SpanStatus) { change { $0.span.status = status } }

  package func addEvent(_ event: SpanEvent) {
    change { state in
      guard state.span.events.count < Limit.events else { return }
      state.span.events.append(
        .init(
          name: event.name, nanoseconds: event.nanosecondsSinceEpoch, attributes: Self.bounded(event.attributes)))
    }
  }

  package func recordError<Instant: TracerInstant>(
    _ error: any Error, attributes: SpanAttributes, at instant: @autoclosure () -> Instant
  ) {
    guard traceContext.isSampled else { return }
    var attributes = attributes
    // The names of OpenTelemetry's semantic conventions.
    attributes["exception.type"] = "\(type(of: error))"
    attributes["exception.message"] = "\(error)"
    addEvent(SpanEvent(name: "exception", at: instant(), attributes: attributes))
  }

  package func addLink(_ link: SpanLink) {
    guard let other = link.context.traceContext else { return }
    addLink(to: other, Self.bounded(link.attributes))
  }

  package func addLink(to other: TraceContext, _ attributes: [FinishedSpan.Attribute] = []) {
    change { state in
      guard state.span.links.count < Limit.links else { return }
      state.span.links.append(.init(context: other, attributes: attributes))
    }
  }

  package func end<Instant: TracerInstant>(at instant: @autoclosure () -> Instant) {
    guard traceContext.isSampled else { return }
    let end = instant().nanosecondsSinceEpoch
    let span = state.withLock { state -> FinishedSpan? in
      guard !state.hasEnded else { return nil }
      state.hasEnded = true
      // The clock may have been set back in the meantime.
      state.span.end = max(end, state.span.start)
      state.span.attributes = Self.bounded(state.attributes)
      return state.span
    }
    if let span { buffer.add(span) }
  }

  private static func bounded(_ attributes: SpanAttributes) -> [FinishedSpan.Attribute] {
    var result: [FinishedSpan.Attribute] = []
    attributes.forEach { key, value in
      guard result.count < Limit.attributes else { return }
      result.append((key, value.cut(to: Limit.textBytes)))
    }
    return result.sorted { $0.key < $1.key }
  }
}

extension SpanAttribute {
  fileprivate func cut(to bytes: Int) -> SpanAttribute {
    switch self {
    case .string(let text): .string(text.cut(toBytes: bytes))
    case .stringArray(let texts): .stringArray(texts.prefix(128).map { $0.cut(toBytes: bytes) })
    case .stringConvertible(let value): .string("\(value)".cut(toBytes: bytes))
    case .stringConvertibleArray(let values): .stringArray(values.prefix(128).map { "\($0)".cut(toBytes: bytes) })
    default: self
    }
  }
}
