/// The position at which a queue starts in a topic: Kafka's `share.auto.offset.reset`.
package enum QueueStart: Hashable, Sendable {
  case earliest
  case latest
  /// The first record whose timestamp is at most this old.
  case age(Duration)

  /// A thousand years, which keeps the arithmetic on times in range.
  private static let longestSeconds = 3e10

  package init?(_ text: String) {
    switch text {
    case "earliest": self = .earliest
    case "latest": self = .latest
    default:
      let prefix = "by_duration:"
      guard text.hasPrefix(prefix), let seconds = Self.seconds(in: text.dropFirst(prefix.count).uppercased()) else {
        return nil
      }
      self = .age(.seconds(min(seconds, Self.longestSeconds)))
    }
  }

  /// Parses `PnDTnHnMn.nS`, as Java's `Duration` does.
  private static func seconds(in text: String) -> Double? {
    guard text.first == "P", text.last != "P", text.last != "T" else { return nil }
    var (rest, total) = (text.dropFirst(), 0.0)
    func read(_ unit: Character, seconds: Double) {
      let digits = rest.prefix { $0.isASCII && $0.isNumber || $0 == "." && unit == "S" }
      guard let number = Double(digits), rest.dropFirst(digits.count).first == unit else { return }
      rest = rest.dropFirst(digits.count + 1)
      total += number * seconds
    }
    read("D", seconds: 86_400)
    if rest.first == "T" {
      rest.removeFirst()
      read("H", seconds: 3600)
      read("M", seconds: 60)
      read("S", seconds: 1)
    }
    return rest.isEmpty ? total : nil
  }
}
