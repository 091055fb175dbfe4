import FoundationEssentials
import LogFormat
import NIOCore

/// The bodies of the HTTP API for topics. Bytes are written as ``HTTPValues`` says, and what is no text always as base64.
enum TopicJSON {
  /// Bytes under a name, or as base64 under the name with `_base64` behind it. Requests may use either.
  struct Bytes: Equatable {
    var text: String?
    var base64: String?

    init(_ bytes: ByteBuffer, _ values: HTTPValues) {
      let encoded = Data(bytes.readableBytesView).base64EncodedString()
      switch values {
      case .base64: text = encoded
      case .text:
        text = String(validating: bytes.readableBytesView, as: UTF8.self)
        if text == nil { base64 = encoded }
      }
    }

    init(text: String?, base64: String?) {
      self.text = text
      self.base64 = base64
    }

    /// nil when there are none.
    func decoded(_ values: HTTPValues, of field: String) throws(RecordMessages.BadBody) -> ByteBuffer? {
      switch (text, base64) {
      case (nil, nil): return nil
      case (let text?, nil) where values == .text: return ByteBuffer(string: text)
      case (let text?, nil): return ByteBuffer(bytes: try RecordMessages.decodeBase64(text, of: field))
      case (nil, let text?): return ByteBuffer(bytes: try RecordMessages.decodeBase64(text, of: "\(field)_base64"))
      case (_?, _?):
        throw RecordMessages.BadBody(description: "\(field) and \(field)_base64 are both set; send one of them")
      }
    }
  }

  struct Header: Codable, Equatable {
    var name: String
    var value: String?
    var base64: String?

    enum CodingKeys: String, CodingKey {
      case name
      case value
      case base64 = "value_base64"
    }

    var bytes: Bytes { Bytes(text: value, base64: base64) }
  }

  struct Record: Codable, Equatable {
    /// Only in answers.
    var offset: UInt64?
    /// Milliseconds since 1970.
    var timestamp: Int64?
    var key: String?
    var keyBase64: String?
    var value: String?
    var valueBase64: String?
    /// Only in requests, which may repeat a record that was read as JSON.
    var valueText: String?
    var headers: [Header]?

    enum CodingKeys: String, CodingKey {
      case offset
      case timestamp
      case key
      case keyBase64 = "key_base64"
      case value
      case valueBase64 = "value_base64"
      case valueText = "value_text"
      case headers
    }

    init(_ record: TopicRecord, at offset: Offset, _ values: HTTPValues) {
      self.offset = offset.rawValue
      timestamp = record.timestamp.milliseconds
      let key = record.key.map { Bytes($0, values) }
      (self.key, keyBase64) = (key?.text, key?.base64)
      let value = record.value.map { Bytes($0, values) }
      (self.value, valueBase64) = (value?.text, value?.base64)
      guard !record.headers.isEmpty else { return }
      headers = record.headers.map { header in
        let value = header.value.map { Bytes($0, values) }
        return Header(name: header.name, value: value?.text, base64: value?.base64)
      }
    }

    func decoded(_ values: HTTPValues, of field: String, now: Timestamp) throws(RecordMessages.BadBody) -> TopicRecord {
      var headers: [TopicRecord.Header] = []
      for (number, header) in (self.headers ?? []).enumerated() {
        let value = try header.bytes.decoded(values, of: "\(field).headers.\(number).value")
        headers.append(TopicRecord.Header(name: header.name, value: value))
      }
      let given = try Bytes(text: value, base64: valueBase64).decoded(values, of: "\(field).value")
      guard given == nil || valueText == nil else {
        throw RecordMessages.BadBody(description: "\(field) has value_text and another value; send one of them")
      }
      return TopicRecord(
        key: try Bytes(text: key, base64: keyBase64).decoded(values, of: "\(field).key"),
        value: given ?? valueText.map { ByteBuffer(string: $0) }, headers: headers,
        timestamp: timestamp.map { Timestamp(milliseconds: $0) } ?? now)
    }
  }

  private struct ProduceBody: Decodable {
    var record: Record?
    var records: [Record]?
    var partition: UInt32?
  }

  static func produceRequest(
    _ body: ByteBuffer, _ values: HTTPValues, now: Timestamp
  ) throws(RecordMessages.BadBody) -> TopicProduceRequest {
    let example = #"{"records": [{"key": "…", "value": "…"}]}"#
    let decoded = try RecordMessages.decode(ProduceBody.self, body, expected: example)
    var request = TopicProduceRequest(partition: decoded.partition, isSingle: decoded.record != nil)
    switch (decoded.record, decoded.records) {
    case (let record?, nil): request.records = [try record.decoded(values, of: "record", now: now)]
    case (nil, let records?) where !records.isEmpty:
      for (number, record) in records.enumerated() {
        request.records.append(try record.decoded(values, of: "records.\(number)", now: now))
      }
    case (_?, _?): throw RecordMessages.BadBody(description: "record and records are both set; send one of them")
    default: throw RecordMessages.BadBody(description: "there are no records; send \(example)")
    }
    return request
  }

  struct Place: Codable, Equatable {
    var partition: UInt32
    var offset: UInt64
    /// The number of records, if several were sent.
    var count: UInt32?
  }

  struct ProduceResponse: Codable, Equatable {
    var places: [Place]
  }

  struct ConsumeResponse: Codable, Equatable {
    var records: [Record]
    var nextOffset: UInt64
    var endOffset: UInt64

    enum CodingKeys: String, CodingKey {
      case records
      case nextOffset = "next_offset"
      case endOffset = "end_offset"
    }
  }

  struct Topics: Codable, Equatable {
    struct Topic: Codable, Equatable {
      struct Partition: Codable, Equatable {
        var partition: UInt32
        var startOffset: UInt64
        var endOffset: UInt64

        enum CodingKeys: String, CodingKey {
          case partition
          case startOffset = "start_offset"
          case endOffset = "end_offset"
        }
      }

      var name: String
      var partitions: [Partition]
    }

    var topics: [Topic]
  }
}
