package import LogFormat
import NIOCore
package import ReplicatedState

/// The retention state that each member keeps in a small file beside its log. Versions 1 to 3 have no entry for it, and
/// releases that do not know the file ignore it.
///
/// Notes can be merged in any order with the same result. A leader stores a change on a quorum, and a new leader reads a quorum before it
/// deletes anything. From version 4 on the ``RetentionTable`` decides, and a note only tells a member that is behind of the committed hold.
package struct RetentionNote: Hashable, Sendable {
  package static let fileName = "retention"

  package var hold: RetentionHold?
  /// Records that were removed before this time are on no member's disk.
  package var erasedBefore: Timestamp?

  package init(hold: RetentionHold? = nil, erasedBefore: Timestamp? = nil) {
    (self.hold, self.erasedBefore) = (hold, erasedBefore)
  }

  /// The note of a data directory that was just restored.
  package static let restored = RetentionNote(hold: RetentionHold(.restored, until: 0))

  package mutating func merge(_ other: RetentionNote) {
    if let new = other.hold, hold.map(new.isNewer) ?? true { hold = new }
    erasedBefore = [erasedBefore, other.erasedBefore].compactMap(\.self).max()
  }

  /// Creates the note that a node starts with.
  ///
  /// - Parameter stored: nil: the file cannot be read. It may have had a hold, so there is one until a member has a better note.
  package init(startingWith stored: RetentionNote?, now: Timestamp) {
    self = stored ?? RetentionNote(hold: RetentionHold(.requested, until: 0))
    if hold?.until == 0 { hold?.until = now.microseconds / 1_000_000 + RetentionHold.defaultSeconds }
  }

  /// Lines of text, the last with a checksum of the others. `docs/internals/formats.md` has them.
  package var encoded: [UInt8] {
    let lines = [
      hold.map { "hold \($0.state.rawValue) \($0.until) \($0.term) \($0.sequence)\n" },
      erasedBefore.map { "erased-before \($0.microseconds)\n" },
    ]
    let text = lines.compactMap(\.self).joined()
    return Array((text + Self.lastLine(after: text)).utf8)
  }

  /// nil if the bytes are damaged. Lines that a later release has added are skipped.
  package init?(decoding bytes: [UInt8]) {
    var lines = String(decoding: bytes, as: UTF8.self).split(separator: "\n").map { "\($0)\n" }
    guard let last = lines.popLast(), last == Self.lastLine(after: lines.joined()) else { return nil }
    self.init()
    for words in lines.map({ $0.split(whereSeparator: \.isWhitespace) }) {
      if words.first == "hold" {
        guard words.count == 5, let state = RetentionHold.State(rawValue: String(words[1])),
          let until = Int64(words[2]), let term = UInt64(words[3]), let sequence = UInt64(words[4])
        else { return nil }
        hold = RetentionHold(state, until: until, term: term, sequence: sequence)
      } else if words.first == "erased-before" {
        guard words.count == 2, let microseconds = Int64(words[1]) else { return nil }
        erasedBefore = Timestamp(microseconds: microseconds)
      }
    }
  }

  private static func lastLine(after text: String) -> String {
    "crc32c \(CRC32C.checksum(of: ByteBuffer(string: text)))\n"
  }
}
