package import NIOCore

/// A record of a topic. Where it comes from a batch, key and values are slices of the batch's bytes.
package struct TopicRecord: Hashable, Sendable {
  /// Metadata that a producer attaches to a record. Names may repeat, and their order is kept.
  package struct Header: Hashable, Sendable {
    package var name: String
    package var value: ByteBuffer?

    package init(name: String, value: ByteBuffer?) {
      self.name = name
      self.value = value
    }
  }

  package var key: ByteBuffer?
  package var value: ByteBuffer?
  package var headers: [Header]
  /// Batches have whole milliseconds: the rest is cut off.
  package var timestamp: Timestamp

  package init(key: ByteBuffer? = nil, value: ByteBuffer?, headers: [Header] = [], timestamp: Timestamp) {
    self.key = key
    self.value = value
    self.headers = headers
    self.timestamp = timestamp
  }
}

extension Timestamp {
  /// No further than the first and the last time that there are, for a producer may claim anything.
  package init(milliseconds: Int64) {
    let (microseconds, isTooFar) = milliseconds.multipliedReportingOverflow(by: 1000)
    self.init(microseconds: isTooFar ? (milliseconds < 0 ? .min : .max) : microseconds)
  }

  package var milliseconds: Int64 { microseconds / 1000 }
}

extension TopicRecord {
  /// The bytes that its producer wrote, which `max-record-bytes` bounds.
  package var byteCount: Int {
    headers.reduce((key?.readableBytes ?? 0) + (value?.readableBytes ?? 0)) { sum, header in
      sum + header.name.utf8.count + (header.value?.readableBytes ?? 0)
    }
  }
}
