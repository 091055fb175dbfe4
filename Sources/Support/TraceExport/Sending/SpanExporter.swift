import Telemetry

/// Sends spans to one destination.
protocol SpanExporter: Sendable {
  /// For log messages.
  var destination: String { get }

  /// Makes one attempt.
  func export(_ spans: [FinishedSpan]) async throws(ExportFailure)

  /// Keeps connections alive until the task is cancelled.
  func run() async
}

extension SpanExporter {
  func run() async {}
}

/// Why an attempt failed.
struct ExportFailure: Error, Hashable, CustomStringConvertible {
  var description: String
  /// Whether a retry may succeed.
  var mayPass: Bool
  /// As requested by the collector.
  var retryAfter: Duration?
  /// How many spans the collector rejected, if it accepted the rest.
  var rejectedSpans: Int?

  func lostSpans(of count: Int) -> Int { rejectedSpans.map { min(max($0, 0), count) } ?? count }
}

extension ExportFailure {
  init(_ rejection: SpanRejection) {
    self.init(description: "\(rejection)", mayPass: false, rejectedSpans: rejection.spans)
  }
}

/// Decides about retries of one batch. A value without a clock.
struct ExportAttempts {
  private static let first = Duration.seconds(1)
  private static let longest = Duration.seconds(5)

  private var pause = Self.first

  /// - Parameters:
  ///   - left: time left for all attempts.
  ///   - random: from 0 to 1, so that many programs do not retry at the same moment.
  /// - Returns: how long to wait before the next attempt; nil to give up.
  mutating func pause(after failure: ExportFailure, left: Duration, random: Double) -> Duration? {
    guard failure.mayPass else { return nil }
    // A collector that says 0, or a date that has passed, is not asked in a tight loop.
    let wait = max(failure.retryAfter ?? .zero, pause * (0.5 + random / 2))
    pause = min(pause * 2, Self.longest)
    return wait < left ? wait : nil
  }
}
