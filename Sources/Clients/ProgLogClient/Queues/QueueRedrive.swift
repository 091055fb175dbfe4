package import ProgLogAPI

/// The options of a redrive, and its progress so far.
public struct QueueRedrive: Sendable, Hashable {
  /// The way in which jobs go back.
  public enum Mode: Sendable {
    /// Only this queue delivers the original records again.
    case requeue
    /// Jobs that retention has removed are appended to their topic, for all its readers.
    case appendMissing
    /// All jobs are appended. A compacted topic refuses that.
    case append
  }

  /// The next request, which has the cursor.
  package var request = Proglog_Admin_V1_RedriveQueueRequest()
  /// The number of letters that were sent back.
  public private(set) var sent = 0
  /// The numbers of skipped letters, by words that can follow "letters".
  public private(set) var skipped: [String: Int] = [:]
  /// The number of letters that are left. It is nil before the first step.
  public private(set) var remaining: UInt64?
  /// Whether an answer was lost, so that the numbers may be too low.
  public internal(set) var hasLostAnswer = false

  /// Prepares a redrive of the letters that the queue has at its first step.
  ///
  /// - Parameters:
  ///   - queue: its name.
  ///   - mode: the way in which jobs go back.
  ///   - skipsRefused: whether letters that cannot be sent back are passed over for good. Otherwise a step throws.
  public init(of queue: String, mode: Mode = .requeue, skipsRefused: Bool = false) {
    self.request.name = queue
    self.request.mode = mode == .append ? .append : mode == .appendMissing ? .appendMissing : .unspecified
    self.request.skipRefused = skipsRefused
  }

  mutating func add(_ step: Proglog_Admin_V1_RedriveQueueResponse) {
    self.request.cursor = step.cursor
    self.sent += Int(step.sent)
    self.remaining = step.remaining
    let skipped = [
      (step.withoutCopy, "without a copy of the job; the headers have the original's offset"),
      (step.compacted, "for jobs that their compacted topic does not have any more"),
      (step.foreign, "that this queue did not write"), (step.refused, "that cannot be sent back"),
    ]
    for (count, reason) in skipped where count > 0 { self.skipped[reason, default: 0] += Int(count) }
  }
}
