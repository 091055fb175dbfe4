import Synchronization
package import Tracing

/// Passes finished spans from any thread to the exporter, without blocking.
package final class SpanBuffer: Sendable {
  package typealias Limits = SpanQueue.Limits

  private let queue: Mutex<SpanQueue>
  private let signal: AsyncStream<Void>.Continuation
  /// Yields when a batch is complete or ``wake()`` was called. For a single consumer.
  package let wakeUps: AsyncStream<Void>

  package init(limits: Limits = Limits()) {
    queue = Mutex(SpanQueue(limits: limits))
    (wakeUps, signal) = AsyncStream.makeStream(bufferingPolicy: .bufferingNewest(1))
  }

  package func add(_ span: FinishedSpan) {
    if queue.withLock({ $0.add(span) }) { signal.yield() }
  }

  /// Makes the exporter run now.
  package func wake() { signal.yield() }

  /// Ends ``wakeUps``. Spans added later are not exported.
  package func finish() { signal.finish() }

  package func takeBatch() -> [FinishedSpan] { queue.withLock { $0.takeBatch() } }

  /// Spans dropped so far because the queue was full.
  package var dropped: UInt64 { queue.withLock { $0.dropped } }
}

/// Finished spans waiting to be exported. When it is full, new spans are dropped.
package struct SpanQueue {
  package struct Limits: Hashable, Sendable {
    /// Spans in the queue.
    package var spans = 2048
    /// Spans per export.
    package var batch = 512
    /// Approximate size of the queue in memory: a few thousand typical spans.
    package var bytes = 8 << 20

    package init() {}
  }

  let limits: Limits
  private var spans: [FinishedSpan] = []
  private var bytes = 0
  private(set) var dropped: UInt64 = 0

  init(limits: Limits) { self.limits = limits }

  var isEmpty: Bool { spans.isEmpty }

  /// - Returns: whether this span completes a batch.
  mutating func add(_ span: FinishedSpan) -> Bool {
    let size = span.bytes
    guard spans.count < limits.spans, bytes + size <= limits.bytes else {
      dropped += 1
      return false
    }
    spans.append(span)
    bytes += size
    return spans.count == limits.batch
  }

  mutating func takeBatch() -> [FinishedSpan] {
    let batch = Array(spans.prefix(limits.batch))
    spans.removeFirst(batch.count)
    bytes -= batch.reduce(0) { $0 + $1.bytes }
    return batch
  }
}

/// A span that has ended and can be exported.
package struct FinishedSpan: Sendable {
  package typealias Attribute = (key: String, value: SpanAttribute)

  package struct Event: Sendable {
    package var name: String
    /// Since 1970.
    package var nanoseconds: UInt64
    package var attributes: [Attribute]
  }

  package struct Link: Sendable {
    package var context: TraceContext
    package var attributes: [Attribute]
  }

  package var context: TraceContext
  package var parent: SpanID?
  package var name: String
  package var kind: SpanKind
  /// Since 1970.
  package var start: UInt64
  package var end: UInt64
  package var attributes: [Attribute]
  package var events: [Event] = []
  package var links: [Link] = []
  package var status: SpanStatus?

  package init(
    context: TraceContext, parent: SpanID?, name: String, kind: SpanKind, start: UInt64, end: UInt64,
    attributes: [Attribute] = []
  ) {
    self.context = context
    self.parent = parent
    self.name = name
    self.kind = kind
    self.start = start
    self.end = end
    self.attributes = attributes
  }

  /// Approximate memory usage.
  var bytes: Int {
    var bytes = Self.bytes(attributes)
    for event in events { bytes += Self.bytes(event.attributes) }
    for link in links { bytes += Self.bytes(link.attributes) }
    return bytes
  }

  /// Estimates the size of the span itself, or of one of its events or links, with these attributes.
  private static func bytes(_ attributes: [Attribute]) -> Int {
    attributes.reduce(ownBytes) { $0 + attributeBytes + $1.key.utf8.count + $1.value.textBytes }
  }

  private static let ownBytes = 256
  private static let attributeBytes = 64
}

extension SpanAttribute {
  var textBytes: Int {
    switch self {
    case .string(let text): text.utf8.count
    case .stringArray(let texts): texts.reduce(0) { $0 + 16 + $1.utf8.count }
    case .int64Array(let values): values.count * 8
    case .doubleArray(let values): values.count * 8
    default: 16
    }
  }
}
