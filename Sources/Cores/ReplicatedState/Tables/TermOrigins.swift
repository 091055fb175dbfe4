package import LogFormat
import NIOCore

/// The append time of the first entry of each recent term, which tells a term from one of the same number in a copy of the cluster.
///
/// A copy starts its nodes anew, and so writes only in terms of its own. Two logs with the same origin of a term therefore agree on
/// every entry of that term that both have.
package struct TermOrigins: Hashable, Sendable {
  private struct Origin: Hashable {
    var term: Term
    var time: Timestamp
  }

  /// More elections than an outage of the archive sees, in 16 KiB of each checkpoint at most.
  private static let maximumCount = 1024
  static let maximumEncodedBytes = 4 + 16 * maximumCount

  private var origins: [Origin] = []

  init() {}

  package subscript(term: Term) -> Timestamp? { origins.last { $0.term == term }?.time }

  func times(after first: Term, before last: Term) -> [Timestamp] {
    origins.filter { first < $0.term && $0.term < last }.map(\.time)
  }

  mutating func apply(_ entry: RecordBatch) {
    guard origins.last?.term != entry.term else { return }
    if origins.count == Self.maximumCount { origins.removeFirst() }
    origins.append(Origin(term: entry.term, time: entry.appendTime))
  }

  func encode(into buffer: inout ByteBuffer) {
    buffer.writeList(origins) { $0.writeMultipleIntegers($1.term.rawValue, $1.time.microseconds, endianness: .little) }
  }

  init(from buffer: inout ByteBuffer) throws(TopicFormatError) {
    for _ in try buffer.readCount() {
      guard origins.count < Self.maximumCount else { throw .invalid("there are too many origins of terms") }
      origins.append(try Origin(term: buffer.readOrdinal(), time: buffer.readTime()))
    }
  }
}
