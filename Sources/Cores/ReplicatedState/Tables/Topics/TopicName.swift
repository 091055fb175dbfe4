import LogFormat

/// The user-visible name of a topic. The rules are Kafka's, so that each name can be used by each kind of client.
package struct TopicName: Comparable, Hashable, Sendable, CustomStringConvertible {
  package static let maximumLength = 249
  /// Requests look a name up for each partition, so the cost must not grow with a name that is far too long.
  private static let maximumExaminedBytes = 512
  /// The topic that every cluster has. It is never created, changed or deleted.
  package static let log = TopicName(unchecked: "log")

  package let rawValue: String

  package init(_ text: String) throws(TopicNameError) {
    guard text != "." && text != ".." else { throw .dots(text) }
    var contiguous = text
    let wrong = contiguous.withUTF8 {
      $0.prefix(Self.maximumExaminedBytes).firstIndex { !Self.isAllowed(Unicode.Scalar($0)) }
    }
    if let index = wrong {
      // All before it is ASCII, so a character begins here.
      let scalar = text.unicodeScalars[text.utf8.index(text.startIndex, offsetBy: index)]
      throw .character(scalar, position: index + 1, name: text)
    }
    guard !text.isEmpty else { throw .empty }
    guard text.utf8.count <= Self.maximumLength else { throw .tooLong(length: text.utf8.count) }
    rawValue = text
  }

  private init(unchecked text: String) {
    rawValue = text
  }

  private static func isAllowed(_ scalar: Unicode.Scalar) -> Bool {
    switch scalar {
    case "a"..."z", "A"..."Z", "0"..."9", ".", "_", "-": true
    default: false
    }
  }

  package var description: String { rawValue }

  package static func < (left: TopicName, right: TopicName) -> Bool { left.rawValue < right.rawValue }
}
