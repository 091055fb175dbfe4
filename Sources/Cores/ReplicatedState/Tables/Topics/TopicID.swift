import Basics
import LogFormat

/// Names one life of a topic: a topic that is created again under the same name has another one.
///
/// It is drawn at random by who proposes the topic, and then part of the change: all replicas have the same.
package struct TopicID: Comparable, Hashable, Sendable, CustomStringConvertible {
  package let high: UInt64
  package let low: UInt64

  package init(high: UInt64, low: UInt64) {
    self.high = high
    self.low = low
  }

  /// nil when the text is not 32 hexadecimal digits.
  package init?(_ text: String) {
    guard text.utf8.count == 32, text.allSatisfy({ $0.isASCII && $0.isHexDigit }),
      let high = UInt64(text.prefix(16), radix: 16), let low = UInt64(text.suffix(16), radix: 16)
    else { return nil }
    self.init(high: high, low: low)
  }

  package var description: String { high.hexadecimal + low.hexadecimal }

  package static func < (left: TopicID, right: TopicID) -> Bool {
    (left.high, left.low) < (right.high, right.low)
  }
}
