/// The measurements of one benchmark run.
struct BenchResult: Equatable {
  var records = 0
  /// The total size of the records' values.
  var bytes = 0
  var elapsed = Duration.zero
  /// From sending a record to its acknowledgement; `nil` for consumers.
  var latencies: LatencyHistogram?

  private var seconds: Double { max(self.elapsed / .seconds(1), 0.001) }
  private var recordsPerSecond: Int { Int((Double(self.records) / self.seconds).rounded()) }
  private var bytesPerSecond: Int { Int((Double(self.bytes) / self.seconds).rounded()) }

  private static let percentiles: [(name: String, share: Double)] = [
    ("p50", 0.5), ("p90", 0.9), ("p99", 0.99), ("p99.9", 0.999),
  ]

  var text: String {
    var rows = [
      ["records", "\(self.records)"],
      ["seconds", Self.decimal(self.seconds, places: 2)],
      ["rate", "\(self.recordsPerSecond) records/s, \(ProduceProgress.size(self.bytesPerSecond))/s"],
    ]
    if let latencies {
      let values = Self.percentiles.map { "\($0.name) \(Self.milliseconds(latencies.percentile($0.share)))" }
      rows.append(
        ["latency", (values + ["most \(Self.milliseconds(latencies.longest))"]).joined(separator: ", ")])
    }
    return TextTable.text(rows)
  }

  var json: some Encodable {
    JSONResult(
      records: self.records, bytes: self.bytes, seconds: (self.seconds * 1_000).rounded() / 1_000,
      recordsPerSecond: self.recordsPerSecond, bytesPerSecond: self.bytesPerSecond,
      latencyMilliseconds: self.latencies.map { latencies in
        var values: [String: Double] = ["max": Self.inMilliseconds(latencies.longest)]
        for (name, share) in Self.percentiles { values[name] = Self.inMilliseconds(latencies.percentile(share)) }
        return values
      })
  }

  private struct JSONResult: Encodable {
    let records: Int
    let bytes: Int
    let seconds: Double
    let recordsPerSecond: Int
    let bytesPerSecond: Int
    let latencyMilliseconds: [String: Double]?

    private enum CodingKeys: String, CodingKey {
      case records
      case bytes
      case seconds
      case recordsPerSecond = "records_per_second"
      case bytesPerSecond = "bytes_per_second"
      case latencyMilliseconds = "latency_ms"
    }
  }

  private static func inMilliseconds(_ duration: Duration) -> Double {
    ((duration / .microseconds(1)).rounded()) / 1_000
  }

  private static func milliseconds(_ duration: Duration) -> String {
    "\(Self.decimal(duration / .milliseconds(1), places: 2)) ms"
  }

  private static func decimal(_ value: Double, places: Int) -> String {
    let scale = places == 2 ? 100 : 1
    let scaled = Int((value * Double(scale)).rounded())
    let fraction = "\(scaled % scale)"
    return "\(scaled / scale)." + String(repeating: "0", count: places - fraction.count) + fraction
  }
}

/// How often something took how long, in a bounded space: buckets of a sixteenth of their length, so that a percentile is off
/// by 6 % at most.
struct LatencyHistogram: Equatable {
  /// The number of bits that divide each power of two into steps.
  private static let stepBits = 4
  private static let steps = 1 << stepBits
  /// More than that many microseconds, 12 days, count as that.
  private static let maximumBits = 40

  private var counts = [Int](repeating: 0, count: (maximumBits + 1) * steps)
  private(set) var count = 0
  private(set) var longest = Duration.zero

  mutating func record(_ duration: Duration) {
    self.counts[Self.bucket(of: duration)] += 1
    self.count += 1
    self.longest = max(self.longest, duration)
  }

  mutating func add(_ other: LatencyHistogram) {
    for bucket in self.counts.indices { self.counts[bucket] += other.counts[bucket] }
    self.count += other.count
    self.longest = max(self.longest, other.longest)
  }

  /// The nearest rank, rounded up to the end of its bucket; zero when nothing was recorded.
  ///
  /// - Parameter share: from 0 to 1.
  func percentile(_ share: Double) -> Duration {
    var rest = max(1, Int((Double(self.count) * share).rounded(.up)))
    for (bucket, count) in self.counts.enumerated() where count > 0 {
      rest -= count
      if rest <= 0 { return min(Self.end(of: bucket), self.longest) }
    }
    return .zero
  }

  private static func bucket(of duration: Duration) -> Int {
    let microseconds = UInt64(max(0, duration / .microseconds(1)))
    let clamped = min(microseconds, 1 << UInt64(Self.maximumBits) - 1)
    guard clamped >= Self.steps else { return Int(clamped) }
    let exponent = UInt64.bitWidth - 1 - clamped.leadingZeroBitCount
    let step = Int(clamped >> UInt64(exponent - Self.stepBits)) - Self.steps
    return (exponent - Self.stepBits + 1) * Self.steps + step
  }

  private static func end(of bucket: Int) -> Duration {
    let (group, step) = bucket.quotientAndRemainder(dividingBy: Self.steps)
    guard group > 0 else { return .microseconds(step) }
    return .microseconds((Self.steps + step + 1) << (group - 1) - 1)
  }
}
