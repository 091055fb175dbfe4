import Logging
import NIOCore
import ReplicatedState

/// Logs each ``Deletion`` once, at a bounded rate.
struct DeletionLog {
  private static let window = TimeAmount.seconds(10)
  /// Each rule has this many lines in a window, so that the retention of many partitions hides no other deletion.
  static let linesOfRule = 100

  private let logger: Logger
  private var windowEnd = NIODeadline.distantPast
  private var counts: [String: Int] = [:]

  init(logger: Logger) { self.logger = logger }

  mutating func record(_ deletions: [Deletion], in topics: TopicTable, at now: NIODeadline) {
    endWindow(at: now)
    for deletion in deletions {
      let rule = deletion.rule
      counts[rule.name, default: 0] += 1
      guard counts[rule.name, default: 0] <= Self.linesOfRule else { continue }
      let subject = deletion.subject.description(in: topics)
      logger.info("deleted", metadata: ["what": "\(subject)", "rule": "\(rule.name)", "why": "\(rule.evidence)"])
    }
  }

  /// Says how many lines were left out, if the window is over.
  mutating func endWindow(at now: NIODeadline) {
    guard now >= windowEnd else { return }
    for (rule, count) in counts.sorted(by: { $0.key < $1.key }) where count > Self.linesOfRule {
      logger.info(
        "deleted more than is logged", metadata: ["rule": "\(rule)", "left_out": "\(count - Self.linesOfRule)"])
    }
    counts = [:]
    windowEnd = now + Self.window
  }
}
