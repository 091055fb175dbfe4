package import Logging
import Synchronization
package import Tracing

/// Records spans created through swift-distributed-tracing, and propagates the trace context.
package final class SpanTracer: Tracer {
  package let sampler: Sampler
  package let buffer: SpanBuffer
  private let ids: TraceIDGenerator

  package init(sampler: Sampler, buffer: SpanBuffer, ids: TraceIDGenerator = TraceIDGenerator()) {
    self.sampler = sampler
    self.buffer = buffer
    self.ids = ids
    Exemplar.areKept.store(true, ordering: .relaxed)
  }

  /// - Returns: the context of a new span, which is a child of `parent` or the root of the trace.
  private func makeContext(below parent: TraceContext?, in traceID: TraceID, isSampled: Bool) -> TraceContext {
    TraceContext(traceID: traceID, spanID: ids.makeSpanID(), isSampled: isSampled, state: parent?.state ?? "")
  }

  /// A cheaper way to start a span, for calls that come many thousands of times a second.
  ///
  /// - Parameter parent: the caller's context, if it sent one.
  /// - Returns: nil if the call is not sampled.
  package func follow(_ name: @autoclosure () -> String, below parent: TraceContext?, kind: SpanKind) -> RecordedSpan? {
    let traceID = parent?.traceID ?? ids.makeTraceID()
    guard sampler.keeps(traceID, parent: parent) else { return nil }
    return RecordedSpan(
      name(), makeContext(below: parent, in: traceID, isSampled: true), parent: parent?.spanID, kind: kind,
      start: DefaultTracerClock.now.nanosecondsSinceEpoch, into: buffer)
  }

  // MARK: Tracer

  package func startSpan<Instant: TracerInstant>(
    _ operationName: String, context: @autoclosure () -> ServiceContext, ofKind kind: SpanKind,
    at instant: @autoclosure () -> Instant, function: String, file fileID: String, line: UInt
  ) -> RecordedSpan {
    var surroundings = context()
    let parent = surroundings.traceContext
    let traceID = parent?.traceID ?? ids.makeTraceID()
    let own = makeContext(below: parent, in: traceID, isSampled: sampler.keeps(traceID, parent: parent))
    surroundings.traceContext = own
    return RecordedSpan(
      operationName, own, parent: parent?.spanID, kind: kind, start: instant().nanosecondsSinceEpoch, into: buffer,
      surroundings)
  }

  package func forceFlush() { buffer.wake() }

  package func extract<Carrier, Extract: Extractor>(
    _ carrier: Carrier, into context: inout ServiceContext, using extractor: Extract
  ) where Extract.Carrier == Carrier {
    guard let parent = extractor.extract(key: TraceContext.parentKey, from: carrier) else { return }
    context.traceContext = TraceContext(
      parent: parent, state: extractor.extract(key: TraceContext.stateKey, from: carrier))
  }

  package func inject<Carrier, Inject: Injector>(
    _ context: ServiceContext, into carrier: inout Carrier, using injector: Inject
  ) where Inject.Carrier == Carrier {
    guard let own = context.traceContext else { return }
    injector.inject(own.parent, forKey: TraceContext.parentKey, into: &carrier)
    if !own.state.isEmpty { injector.inject(own.state, forKey: TraceContext.stateKey, into: &carrier) }
  }
}

private enum TraceContextKey: ServiceContextKey {
  typealias Value = TraceContext
}

extension ServiceContext {
  /// The trace context of the current task or call.
  package var traceContext: TraceContext? {
    get { self[TraceContextKey.self] }
    set { self[TraceContextKey.self] = newValue }
  }
}

/// Like `withSpan` of swift-distributed-tracing, but preserves typed throws.
package func withSpan<Result, Failure: Error>(
  _ name: String, _ attributes: SpanAttributes = [:], _ body: (any Span) async throws(Failure) -> Result
) async throws(Failure) -> Result {
  let outcome: Swift.Result<Result, Failure> = await InstrumentationSystem.tracer.withAnySpan(name) { span in
    span.updateAttributes { $0.merge(attributes) }
    do throws(Failure) {
      return .success(try await body(span))
    } catch {
      span.recordError(error)
      span.setStatus(SpanStatus(code: .error, message: "\(error)"))
      return .failure(error)
    }
  }
  return try outcome.get()
}

extension Logger.MetadataProvider {
  /// Adds the IDs of the current trace and span to log lines.
  package static let traces = Logger.MetadataProvider {
    guard let context = ServiceContext.current?.traceContext, context.isSampled else { return [:] }
    return ["trace_id": "\(context.traceID)", "span_id": "\(context.spanID)"]
  }
}
