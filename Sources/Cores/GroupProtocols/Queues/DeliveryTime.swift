package import LogFormat
import NIOCore

/// The time that a record's header names for its delivery.
package enum DeliveryTime: Equatable, Sendable {
  case at(Timestamp)
  case malformed

  /// Smaller numbers are seconds. As milliseconds this is in 1973, and as seconds in the year 5138.
  private static let leastMilliseconds: Int64 = 100_000_000_000
  /// RFC 3339 with nanoseconds and an offset takes 35.
  private static let maximumBytes = 64

  /// Returns nil if the record has no such header.
  package init?(of record: TopicRecord, header name: String) {
    guard let value = record.headers.last(where: { $0.name == name })?.value else { return nil }
    let text = value.readableBytes <= Self.maximumBytes ? String(buffer: value) : ""
    if let number = Int64(text), 0..<Self.leastMilliseconds * 1000 ~= number {
      self = .at(Timestamp(milliseconds: number < Self.leastMilliseconds ? number * 1000 : number))
    } else {
      self = Timestamp(rfc3339: text).map { .at($0) } ?? .malformed
    }
  }
}
