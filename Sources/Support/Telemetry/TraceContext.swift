import Basics
import Synchronization

/// Identifies a trace.
package struct TraceID: Hashable, Sendable {
  package let high: UInt64
  package let low: UInt64

  /// - Returns: nil for zero, which is not a valid ID.
  package init?(high: UInt64, low: UInt64) {
    guard high | low != 0 else { return nil }
    self.high = high
    self.low = low
  }
}

/// Identifies a span within its trace.
package struct SpanID: Hashable, Sendable {
  package let value: UInt64

  /// - Returns: nil for zero, which is not a valid ID.
  package init?(_ value: UInt64) {
    guard value != 0 else { return nil }
    self.value = value
  }
}

extension TraceID: CustomStringConvertible {
  package var description: String { high.hexadecimal + low.hexadecimal }
}

extension SpanID: CustomStringConvertible {
  package var description: String { value.hexadecimal }
}

/// Identifies the current span to the programs that it calls (W3C Trace Context, level 1).
package struct TraceContext: Hashable, Sendable {
  package static let parentKey = "traceparent"
  package static let stateKey = "tracestate"

  package var traceID: TraceID
  package var spanID: SpanID
  /// Whether the trace is being recorded.
  package var isSampled: Bool
  /// Data of other tracing systems, passed on unchanged.
  package var state = ""

  /// In bytes. Longer values are dropped, as §3.3.1.5 permits.
  private static let maximumStateBytes = 512
  /// `00-`, the trace, `-`, the span, `-` and the flags.
  private static let parentBytes = 55

  package init(traceID: TraceID, spanID: SpanID, isSampled: Bool, state: String = "") {
    self.traceID = traceID
    self.spanID = spanID
    self.isSampled = isSampled
    self.state = state
  }

  /// - Parameters:
  ///   - parent: the value of `traceparent`, `00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01`.
  ///   - state: of `tracestate`.
  /// - Returns: nil if the parent is malformed; the request then starts a new trace.
  package init?(parent: String, state: String? = nil) {
    var fields = HexadecimalReader(parent)
    let bytes = parent.utf8.count
    guard bytes >= Self.parentBytes, let version = fields.next(digits: 2), fields.skipDash(), version != 0xFF,
      let high = fields.next(digits: 16), let low = fields.next(digits: 16), fields.skipDash(),
      let span = fields.next(digits: 16), fields.skipDash(), let flags = fields.next(digits: 2),
      let traceID = TraceID(high: high, low: low), let spanID = SpanID(span)
    else { return nil }
    // Only later versions may append further fields, after another dash.
    guard bytes == Self.parentBytes || (version != 0 && fields.skipDash()) else { return nil }
    let state = state.flatMap { $0.utf8.count <= Self.maximumStateBytes ? $0 : nil } ?? ""
    self.init(traceID: traceID, spanID: spanID, isSampled: flags & 1 == 1, state: state)
  }

  /// The context of a child span with the given number. It is always the same one, so grandchildren can be exported before the child.
  package func child(_ number: UInt64) -> TraceContext {
    var child = self
    child.spanID = spanID.derived(number)
    return child
  }

  /// The value of `traceparent`.
  package var parent: String { "00-\(traceID)-\(spanID)-\(isSampled ? "01" : "00")" }
}

private struct HexadecimalReader {
  private var rest: Substring.UTF8View

  init(_ text: String) { rest = text[...].utf8 }

  mutating func skipDash() -> Bool { rest.popFirst() == UInt8(ascii: "-") }

  /// Uppercase digits are invalid (§3.2.2).
  mutating func next(digits: Int) -> UInt64? {
    var value: UInt64 = 0
    for _ in 0..<digits {
      guard let byte = rest.popFirst(), let digit = byte.hexDigitValue, digit < 10 || byte >= UInt8(ascii: "a") else {
        return nil
      }
      value = value << 4 | UInt64(digit)
    }
    return value
  }
}

/// Generates IDs of traces and spans, from any thread. An ID costs an atomic addition and some arithmetic; the system's random number generator
/// would cost a system call for every request, sampled or not.
package final class TraceIDGenerator: Sendable {
  private let counter: Atomic<UInt64>
  /// Makes the IDs of two processes differ even if their counters coincide.
  private let salt: UInt64

  package convenience init() {
    self.init(seed: .random(in: 0 ... .max), salt: .random(in: 0 ... .max))
  }

  package init(seed: UInt64, salt: UInt64) {
    counter = Atomic(seed)
    self.salt = salt
  }

  func makeTraceID() -> TraceID {
    while true {
      let count = next()
      if let id = TraceID(high: SplitMix64.mixed(count ^ salt), low: SplitMix64.mixed(count)) { return id }
    }
  }

  func makeSpanID() -> SpanID {
    while true {
      if let id = SpanID(SplitMix64.mixed(next())) { return id }
    }
  }

  private func next() -> UInt64 { counter.wrappingAdd(SplitMix64.increment, ordering: .relaxed).newValue }
}

extension SpanID {
  /// A different ID for each number.
  func derived(_ number: UInt64) -> SpanID {
    SpanID(SplitMix64.mixed(value &+ (number &+ 1) &* SplitMix64.increment)) ?? self
  }
}

/// Decides which traces are recorded. The decision depends on the trace ID, so all programs with the same ratio agree.
package struct Sampler: Hashable, Sendable {
  /// The share of traces started here that is recorded, from 0 to 1.
  package let ratio: Double
  /// Whether the caller's decision applies to the calls it makes.
  package let followsParent: Bool
  /// The lower 63 significant bits of the ID are compared to this, as in OpenTelemetry's other implementations.
  private let threshold: UInt64

  package static let always = Sampler(ratio: 1)

  package init(ratio: Double, followsParent: Bool = true) {
    precondition((0...1).contains(ratio), "the sampling ratio must be between 0 and 1, not \(ratio)")
    self.ratio = ratio
    self.followsParent = followsParent
    threshold = UInt64(ratio * Double(UInt64(1) << 63))
  }

  package func keeps(_ trace: TraceID, parent: TraceContext?) -> Bool {
    if followsParent, let parent { return parent.isSampled }
    return trace.low >> 1 < threshold
  }
}
