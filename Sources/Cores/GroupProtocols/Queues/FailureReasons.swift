import Basics
package import LogFormat
import ReplicatedState

/// The words of workers for the dead letters of one partition, from the acknowledgement until the letter is written.
package struct FailureReasons: Sendable {
  /// A reason must fit beside the largest record, in the bytes by which an entry may exceed its limit.
  package static let maximumBytes = 512
  /// This is one acknowledgement's worth. More only gather while the dead-letter topic refuses records.
  private static let maximumCount = 1000

  private var texts: [Offset: String] = [:]

  package init() {}

  package var count: Int { texts.count }

  package subscript(offset: Offset) -> String? { texts[offset] }

  /// A longer text is cut, because a stack trace must not make an acknowledgement fail.
  package mutating func note(_ text: String, for offset: Offset) {
    if texts.count < Self.maximumCount { texts[offset] = String(text.cut(toBytes: Self.maximumBytes)) }
  }

  package mutating func remove(_ offsets: Range<Offset>) {
    guard !texts.isEmpty else { return }
    if offsets.length == 1 {
      texts[offsets.lowerBound] = nil
    } else {
      texts = texts.filter { !offsets.contains($0.key) }
    }
  }
}
