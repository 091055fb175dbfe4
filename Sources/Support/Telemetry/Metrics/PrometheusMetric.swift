import CoreMetrics
import Synchronization
import Tracing

/// The kinds of the exposition format that a registry makes.
enum MetricKind: String {
  case counter
  case gauge
  case histogram

  static let histogramSuffixes = ["_bucket", "_sum", "_count"]
}

/// A name and its labels as they are written between the braces, sorted by label: the key of a series.
struct MetricIdentity: Sendable {
  let name: String
  let labels: String
}

/// One series. Recording uses atomics only.
protocol PrometheusMetric: AnyObject, Sendable {
  static var kind: MetricKind { get }
  var identity: MetricIdentity { get }
  /// Appends the series' lines, each with its newline.
  func write(to output: inout String, as format: ExpositionFormat)
}

/// All series of one name.
struct MetricFamily {
  let kind: MetricKind
  let buckets: [Double]
  var series: [String: any PrometheusMetric] = [:]
}

/// A value that only grows. Negative and non-finite increments are dropped: Prometheus takes a counter that falls for a
/// restart of the process.
final class PrometheusCounter: PrometheusMetric, CounterHandler, FloatingPointCounterHandler {
  static let kind = MetricKind.counter

  let identity: MetricIdentity
  /// Whole increments are kept apart so that they stay exact beyond 2^53.
  private let whole = Atomic<UInt64>(0)
  private let fractional = Atomic<Double>(0)

  init(identity: MetricIdentity) {
    self.identity = identity
  }

  func increment(by amount: Int64) {
    guard amount > 0 else { return }
    self.whole.wrappingAdd(UInt64(amount), ordering: .relaxed)
  }

  func increment(by amount: Double) {
    guard amount > 0, amount.isFinite else { return }
    self.fractional.add(amount)
  }

  func reset() {
    self.whole.store(0, ordering: .relaxed)
    self.fractional.store(0, ordering: .relaxed)
  }

  func write(to output: inout String, as format: ExpositionFormat) {
    let whole = self.whole.load(ordering: .relaxed)
    let fractional = self.fractional.load(ordering: .relaxed)
    let value = fractional == 0 ? String(whole) : ExpositionNumber.rendered(Double(whole) + fractional)
    output.writeSample(self.identity.name, self.identity.labels, value)
  }
}

/// The last value set: a swift-metrics `Meter`, or a `Gauge`, which is a recorder that does not aggregate.
final class PrometheusGauge: PrometheusMetric, MeterHandler, RecorderHandler {
  static let kind = MetricKind.gauge

  let identity: MetricIdentity
  private let value = Atomic<Double>(0)

  init(identity: MetricIdentity) {
    self.identity = identity
  }

  func set(_ value: Int64) { self.set(Double(value)) }
  func set(_ value: Double) { self.value.store(value, ordering: .relaxed) }
  func increment(by amount: Double) { self.value.add(amount) }
  func decrement(by amount: Double) { self.value.add(-amount) }
  func record(_ value: Int64) { self.set(Double(value)) }
  func record(_ value: Double) { self.set(value) }

  func write(to output: inout String, as format: ExpositionFormat) {
    let value = ExpositionNumber.rendered(self.value.load(ordering: .relaxed))
    output.writeSample(self.identity.name, self.identity.labels, value)
  }
}

/// How often values fell under each bound. Timers record seconds; values below 0 count as 0 and what is not a number is
/// dropped, so that the sum stays finite and never falls.
final class PrometheusHistogram: PrometheusMetric, RecorderHandler, TimerHandler {
  static let kind = MetricKind.histogram

  /// An atomic cannot live in an array, hence a cell for each bucket.
  private final class Bucket: Sendable {
    let count = Atomic<UInt64>(0)
  }

  let identity: MetricIdentity
  private let bounds: [Double]
  /// Values in (previous bound, bound]; the last is for those over every bound.
  private let buckets: [Bucket]
  private let sum = Atomic<Double>(0)
  /// The latest one of each bucket.
  private let exemplars = Mutex<[Int: Exemplar]>([:])

  init(identity: MetricIdentity, bounds: [Double]) {
    self.identity = identity
    self.bounds = bounds
    self.buckets = (0...bounds.count).map { _ in Bucket() }
  }

  func recordNanoseconds(_ duration: Int64) { self.record(Double(duration) / 1e9) }
  func record(_ value: Int64) { self.record(Double(value)) }

  func record(_ value: Double) {
    guard value.isFinite else { return }
    let value = max(value, 0)
    // A linear search: some sixteen comparisons of neighbours in memory, and most values fall low.
    var index = 0
    while index < self.bounds.count, value > self.bounds[index] {
      index += 1
    }
    self.buckets[index].count.wrappingAdd(1, ordering: .relaxed)
    self.sum.add(value)
    if let exemplar = Exemplar.current(value) { self.exemplars.withLock { $0[index] = exemplar } }
  }

  func write(to output: inout String, as format: ExpositionFormat) {
    let exemplars = format == .openMetrics ? self.exemplars.withLock { $0 } : [:]
    let name = self.identity.name
    let labels = self.identity.labels
    let prefix = labels.isEmpty ? "" : labels + ","
    // The count is the last bucket's and not an atomic of its own: a scrape never sees the two disagree.
    var count: UInt64 = 0
    for (index, bucket) in self.buckets.enumerated() {
      count &+= bucket.count.load(ordering: .relaxed)
      let bound = index < self.bounds.count ? ExpositionNumber.rendered(self.bounds[index]) : "+Inf"
      output.writeSample(
        name + "_bucket", "\(prefix)le=\"\(bound)\"", String(count) + (exemplars[index]?.rendered ?? ""))
    }
    output.writeSample(name + "_sum", labels, ExpositionNumber.rendered(self.sum.load(ordering: .relaxed)))
    output.writeSample(name + "_count", labels, String(count))
  }
}

/// A sample value with its trace, which OpenMetrics attaches to the histogram bucket it falls into.
struct Exemplar: Sendable {
  let trace: TraceID
  let span: SpanID
  let value: Double
  /// Since 1970.
  let nanoseconds: UInt64

  /// For the current call; nil if it is not being traced.
  static func current(_ value: Double) -> Exemplar? {
    guard areKept.load(ordering: .relaxed), let context = ServiceContext.current?.traceContext, context.isSampled else {
      return nil
    }
    return Exemplar(
      trace: context.traceID, span: context.spanID, value: value,
      nanoseconds: DefaultTracerClock.now.nanosecondsSinceEpoch)
  }

  /// Set when a tracer is created. Until then, recording a value does not look for a trace.
  static let areKept = Atomic<Bool>(false)

  /// As appended to a sample.
  var rendered: String {
    let seconds = Double(nanoseconds / 1_000_000) / 1000
    return " # {trace_id=\"\(trace)\",span_id=\"\(span)\"} \(ExpositionNumber.rendered(value)) \(seconds)"
  }
}

extension Atomic where Value == Double {
  /// Adds by compare and exchange: processors have no atomic addition for floating point.
  borrowing func add(_ amount: Double) {
    var current = self.load(ordering: .relaxed)
    while true {
      let (exchanged, original) = self.weakCompareExchange(
        expected: current, desired: current + amount, ordering: .relaxed)
      if exchanged { return }
      current = original
    }
  }
}
