import Basics
import LogFormat
import NIOCore

/// Records whose values are JSON as it was written, and whose keys and headers are text. Other bytes go under a name that ends in `_text`
/// or `_base64`, so every record has a form, and `--http-values` plays no part.
enum JSONRecords {
  typealias BadBody = RecordMessages.BadBody

  // MARK: Reading

  /// The contents of `{"record": {…}}` or `{"records": [{…}, …]}`. Unknown names are errors: with a misspelt `value`, a record would
  /// be a tombstone.
  ///
  /// - Parameter encoded: the form of keys and values at `/topics/NAME`, where any other null is the same as nothing.
  static func produceRequest(
    _ body: ByteBuffer, encoded: HTTPValues? = nil, now: Timestamp
  ) throws(BadBody) -> TopicProduceRequest {
    let example =
      encoded == nil
      ? #"{"records": [{"key": "customer-7", "value": {"item": "lamp"}}]}"#
      : #"{"records": [{"key": "…", "value": "…"}]}"#
    var reader = try JSONReader(body, example: example)
    var request = TopicProduceRequest()
    var given: String?
    try reader.object("the body") { reader, name throws(BadBody) in
      if encoded != nil, ["partition", "record", "records"].contains(name), reader.null() { return }
      switch name {
      case "partition": request.partition = try reader.integer(name) as UInt32
      case "record":
        try choose(name, &given, in: nil)
        (request.records, request.isSingle) = ([try record(&reader, name, encoded: encoded, now: now)], true)
      case "records":
        try choose(name, &given, in: nil)
        try reader.list(name) { reader throws(BadBody) in
          request.records.append(try record(&reader, "records.\(request.records.count)", encoded: encoded, now: now))
        }
      default: throw BadBody(description: "\(name) is not one of record, records, partition; send \(example)")
      }
    }
    try reader.end()
    guard !request.records.isEmpty else { throw BadBody(description: "there are no records; send \(example)") }
    return request
  }

  private static let recordNames = [
    "key", "key_base64", "value", "value_text", "value_base64", "headers", "timestamp", "offset",
  ]

  static func record(
    _ reader: inout JSONReader, _ path: String, encoded: HTTPValues? = nil, now: Timestamp
  ) throws(BadBody) -> TopicRecord {
    var record = TopicRecord(value: nil, timestamp: now)
    var (key, value): (String?, String?) = (nil, nil)
    var hasNullValue = false
    try reader.object(path) { reader, name throws(BadBody) in
      if encoded != nil, recordNames.contains(name), reader.null() {
        if name == "value" { hasNullValue = true }
        return
      }
      switch name {
      case "key", "key_base64":
        try choose(name, &key, in: path)
        record.key = name == "key" && reader.null() ? nil : try bytes(&reader, name, encoded, in: path)
      case "value" where encoded == nil:
        try choose(name, &value, in: path)
        record.value = reader.null() ? nil : try reader.value()
      case "value", "value_text", "value_base64":
        try choose(name, &value, in: path)
        record.value = try bytes(&reader, name, encoded, in: path)
      case "headers":
        try reader.list("\(path).headers") { reader throws(BadBody) in
          record.headers.append(try header(&reader, "\(path).headers.\(record.headers.count)", encoded))
        }
      case "timestamp": record.timestamp = Timestamp(milliseconds: try reader.integer("\(path).timestamp"))
      // So that what was read can be sent.
      case "offset": _ = try reader.integer("\(path).offset") as UInt64
      default:
        throw BadBody(
          description: "\(path).\(name) is not one of \(recordNames.joined(separator: ", ")); "
            + "put your own fields into value")
      }
    }
    guard value != nil || hasNullValue else {
      throw BadBody(description: "\(path).value is missing; write null for no value")
    }
    return record
  }

  private static func header(
    _ reader: inout JSONReader, _ path: String, _ encoded: HTTPValues?
  ) throws(BadBody) -> TopicRecord.Header {
    var (headerName, given, value): (String?, String?, ByteBuffer?) = (nil, nil, nil)
    try reader.object(path) { reader, name throws(BadBody) in
      switch name {
      case "name": headerName = try reader.string("\(path).name")
      case "value", "value_base64":
        if encoded != nil, reader.null() { return }
        try choose(name, &given, in: path)
        value = name == "value" && reader.null() ? nil : try bytes(&reader, name, encoded, in: path)
      default: throw BadBody(description: "\(path).\(name) is not one of name, value, value_base64")
      }
    }
    guard let headerName else { throw BadBody(description: "\(path).name is missing") }
    return TopicRecord.Header(name: headerName, value: value)
  }

  /// Reads the bytes of a string field, which is text or base64 depending on its name and on `encoded`.
  private static func bytes(
    _ reader: inout JSONReader, _ name: String, _ encoded: HTTPValues?, in path: String
  ) throws(BadBody) -> ByteBuffer {
    let text = try reader.string("\(path).\(name)")
    guard name.hasSuffix("_base64") || encoded == .base64 && name != "value_text" else {
      return ByteBuffer(string: text)
    }
    return ByteBuffer(bytes: try RecordMessages.decodeBase64(text, of: "\(path).\(name)"))
  }

  /// Notes which of several names that exclude each other was given.
  private static func choose(_ name: String, _ given: inout String?, in path: String?) throws(BadBody) {
    if let given {
      let prefix = path.map { "\($0)." } ?? ""
      throw BadBody(description: "\(prefix)\(given) and \(prefix)\(name) are both set; send one of them")
    }
    given = name
  }

  // MARK: Writing

  /// Writes the record's members and the closing brace. They are on one line, as an event needs it.
  static func finishObject(with record: RecordView, asBase64: Bool = false, in buffer: inout ByteBuffer) {
    buffer.write(#""offset":"#)
    buffer.write(decimal: record.offset.rawValue)
    buffer.write(#","timestamp":"#)
    buffer.write(decimal: record.milliseconds)
    if let key = record.key { write(key, text: #","key":"#, base64: #","key_base64":"#, to: &buffer) }
    if record.headerCount > 0 {
      buffer.write(#","headers":"#)
      buffer.write(headersOf: record, .lineFeed) {
        write($1, text: #","value":"#, base64: #","value_base64":"#, to: &$0)
      }
    }
    switch record.value {
    case nil: buffer.write(#","value":null"#)
    case let value? where asBase64:
      buffer.write(#","value_base64":"#)
      buffer.write(base64: value)
    case let value? where standsAsItIs(value):
      buffer.write(#","value":"#)
      buffer.write(onOneLine: value)
    case let value?: write(value, text: #","value_text":"#, base64: #","value_base64":"#, to: &buffer)
    }
    buffer.write("}")
  }

  /// Not the value `null`, which would read as a record without one.
  private static func standsAsItIs(_ value: UnsafeRawBufferPointer) -> Bool {
    JSONReader.isValue(value) && value.first { $0 > UInt8(ascii: " ") } != UInt8(ascii: "n")
  }

  /// An answer that exceeds a small node's memory for clients could never be sent. The largest record has this size in base64.
  private static let maximumEscapedBytes = 16 << 20

  /// Whether escapes would make a text longer than that, and than its base64. JSON makes up to six bytes of one.
  private static func growsTooLarge(_ text: UnsafeRawBufferPointer) -> Bool {
    guard 6 * text.count > maximumEscapedBytes else { return false }
    let escaped = text.reduce(0) { length, byte in
      switch byte {
      case UInt8(ascii: "\""), UInt8(ascii: "\\"), UInt8(ascii: "\n"): length + 2
      case ..<UInt8(ascii: " "): length + 6
      default: length + 1
      }
    }
    return escaped > max(maximumEscapedBytes, text.count / 3 * 4)
  }

  /// A further member, under one of two names. They come with their punctuation.
  private static func write(
    _ bytes: UnsafeRawBufferPointer, text: StaticString, base64: StaticString, to buffer: inout ByteBuffer
  ) {
    if bytes.isUTF8, !growsTooLarge(bytes) {
      buffer.write(text)
      buffer.write(text: bytes, .lineFeed)
    } else {
      buffer.write(base64)
      buffer.write(base64: bytes)
    }
  }
}

extension ByteBuffer {
  /// Writes the list of headers of a record that has some.
  ///
  /// - Parameter writeValue: writes a further member, with its comma.
  mutating func write(
    headersOf record: RecordView, _ escapes: ShortEscapes,
    _ writeValue: (inout ByteBuffer, UnsafeRawBufferPointer) -> Void
  ) {
    var isFirst = true
    record.forEachHeader { name, value in
      write(exchange(&isFirst, with: false) ? #"[{"name":"# : #"},{"name":"#)
      write(repairing: name, escapes)
      if let value { writeValue(&self, value) }
    }
    write("}]")
  }
}
