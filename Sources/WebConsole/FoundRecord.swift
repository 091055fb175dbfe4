import FoundationEssentials
import Glibc
import ProgLogAPI

/// Which records a search wants. It compares bytes, so capitals count.
struct RecordFilter: Decodable, Sendable {
  /// The whole key.
  var key: Data?
  /// A part of the key, of the value, or of a header's name or value.
  var text: Data?

  var isEmpty: Bool { self.key == nil && self.text == nil }

  func matches(_ record: Log_V2_Record) -> Bool {
    if let key, !record.hasKey || record.key != key { return false }
    guard let text else { return true }
    return record.value.has(text) || record.key.has(text)
      || record.headers.contains { $0.value.has(text) || Data($0.name.utf8).has(text) }
  }
}

extension Data {
  /// By the C library, whose `memchr` takes many bytes at a time: a search spends most of its time here.
  fileprivate func has(_ part: Data) -> Bool {
    self.withUnsafeBytes { all in
      part.withUnsafeBytes { part in
        guard let first = part.first, let wanted = part.baseAddress else { return true }
        guard all.count >= part.count, var next = all.baseAddress else { return false }
        let end = next + (all.count - part.count + 1)
        while next < end, let hit = memchr(next, Int32(first), end - next) {
          if memcmp(hit, wanted, part.count) == 0 { return true }
          next = UnsafeRawPointer(hit) + 1
        }
        return false
      }
    }
  }
}

/// A record as the page gets it. Bytes travel in Base64; the page decides whether they are text.
struct FoundRecord: Encodable, Sendable {
  struct Bytes: Encodable, Sendable {
    /// All of them, or the first ones.
    let base64: Data
    let size: Int

    init(_ bytes: Data, keeping count: Int = .max) {
      // A slice would keep all bytes in memory.
      (self.base64, self.size) = (bytes.count <= count ? bytes : Data(Array(bytes.prefix(count))), bytes.count)
    }
  }

  struct Header: Encodable, Sendable {
    let name: String
    let value: Bytes?
  }

  /// The size limit for the preview of a key or a value: more than a row of the widest screen shows.
  static let previewBytes = 512

  let partition: UInt32
  let offset: UInt64
  /// Milliseconds since 1970.
  let timestamp: Int64
  let key: Bytes?
  let value: Bytes?
  /// Only of a whole record.
  let headers: [Header]?

  init(_ record: Log_V2_Record, in partition: UInt32, isWhole: Bool) {
    let count = isWhole ? .max : Self.previewBytes
    (self.partition, self.offset, self.timestamp) = (partition, record.offset, record.timestampMilliseconds)
    self.key = record.hasKey ? Bytes(record.key, keeping: count) : nil
    self.value = record.hasValue ? Bytes(record.value, keeping: count) : nil
    self.headers =
      isWhole ? record.headers.map { Header(name: $0.name, value: $0.hasValue ? Bytes($0.value) : nil) } : nil
  }
}
