import Basics
import FoundationEssentials
import ProgLogClient

extension JSONTopicRecord {
  /// This is the limit of ``ExactJSON``, which reads the same lines for schemas.
  static let maximumDepth = 256

  /// - Parameter number: of the line in which the record begins, from 1.
  init(line: [UInt8], number: Int) throws(InvalidRecordLine) {
    self = try line.withUnsafeBytes { text in
      Result { () throws(InvalidRecordLine) in try Self(text: text, number: number) }
    }.get()
  }

  private init(text: UnsafeRawBufferPointer, number: Int) throws(InvalidRecordLine) {
    guard text.isUTF8 else {
      throw InvalidRecordLine(
        line: number, reason: "it is not UTF-8", advice: "save the input as UTF-8, or give bytes as value_base64")
    }
    guard let fields = try Fields(text, line: number) else {
      throw InvalidRecordLine(line: number, reason: "it has the wrong type")
    }
    let headers = try fields.headers()
    let hasKey = fields[.key] != nil || fields[.keyBase64] != nil
    let key = hasKey ? try fields.bytes(.key, or: .keyBase64) : nil
    self.init(TopicRecord(key: key, value: try fields.bytes(.value, or: .valueBase64), headers: headers))
    self.record.timestampMilliseconds = try fields.integer(
      .timestampMilliseconds, as: Int64.self, "of milliseconds since 1970")
    self.partition = try fields.integer(.partition, as: UInt32.self, "from 0").map { Int($0) }
    self.offset = fields[.offset]?.integer(as: UInt64.self)
    self.topic = fields[.topic]?.string
  }
}

/// The members of a record or of one of its headers. They point into the line, and must not outlive it.
private struct Fields {
  enum Name: Int {
    case value, key, topic, partition, offset, timestampMilliseconds, headers, name, keyBase64, valueBase64
    /// Printed by `consume` without `--topic`; not read.
    case term

    var text: StaticString {
      switch self {
      case .value: "value"
      case .key: "key"
      case .topic: "topic"
      case .partition: "partition"
      case .offset: "offset"
      case .timestampMilliseconds: "timestamp_milliseconds"
      case .headers: "headers"
      case .name: "name"
      case .keyBase64: "key_base64"
      case .valueBase64: "value_base64"
      case .term: "term"
      }
    }

    static let ofRecord: [Self] = [
      .topic, .partition, .offset, .term, .timestampMilliseconds, .key, .keyBase64, .value, .valueBase64, .headers,
    ]
    static let ofHeader: [Self] = [.name, .value, .valueBase64]

    func isSpelled(_ bytes: UnsafeRawBufferPointer) -> Bool {
      var scanner = JSONScanner(bytes)
      return bytes.count == self.text.utf8CodeUnitCount && scanner.take(word: self.text)
    }
  }

  private static let headerAdvice = #"headers are written as [{"name":"n","value":"v"}]"#

  /// It has a place for each ``Name``. If a name is repeated, its first value counts.
  private var values = InlineArray<11, WrittenValue?>(repeating: nil)
  private let line: Int
  /// The header's place among the record's; nil for the record itself.
  private let header: Int?

  /// Returns nil if the text is JSON, but no object.
  init?(_ text: UnsafeRawBufferPointer, line: Int, header: Int? = nil) throws(InvalidRecordLine) {
    self.line = line
    self.header = header
    let known = header == nil ? Name.ofRecord : Name.ofHeader
    var unknown: [String] = []
    var scanner = JSONScanner(text)
    _ = scanner.take(word: "\u{FEFF}")
    let isObject = scanner.take("{")
    do throws(JSONScanner.Mistake) {
      if !isObject {
        _ = try scanner.value()
      } else if !scanner.take("}") {
        repeat {
          let written = try scanner.name()
          let value = try scanner.value()
          guard let name = written.name(among: known) else {
            unknown.append(written.string ?? "")
            continue
          }
          if self.values[name.rawValue] == nil { self.values[name.rawValue] = value }
        } while try scanner.continues(until: "}")
      }
    } catch {
      throw self.error("it is not valid JSON")
    }
    guard scanner.peek() == nil else { throw self.error("it is not valid JSON") }
    guard isObject else { return nil }
    // A misspelt name would else be a record that lacks something.
    guard let first = unknown.min() else { return }
    throw InvalidRecordLine(
      line: line,
      reason: "there is no field '\(first)'; known ones are \(known.map { "\($0.text)" }.joined(separator: ", "))",
      advice: "correct the name, or leave out --input json to send each line as a value")
  }

  subscript(name: Name) -> WrittenValue? { self.values[name.rawValue] }

  /// Exactly one of the two names must be there.
  func bytes(_ text: Name, or base64: Name) throws(InvalidRecordLine) -> [UInt8]? {
    switch (self[text], self[base64]) {
    case (let json?, nil): return json.isNull ? nil : try self.characters(json, text)
    case (nil, let json?):
      guard let data = Data(base64Encoded: Data(try self.characters(json, base64))) else {
        throw self.error("\(base64.text) is not base64")
      }
      return Array(data)
    case (_?, _?): throw self.error("it has both \(text.text) and \(base64.text): leave out one")
    case (nil, nil): throw self.error("it has neither \(text.text) nor \(base64.text); null stands for none")
    }
  }

  /// - Parameter range: completes "a whole number" in the error.
  func integer<Number: FixedWidthInteger & Decodable>(
    _ name: Name, as type: Number.Type, _ range: StaticString
  ) throws(InvalidRecordLine) -> Number? {
    guard let json = self[name], !json.isNull else { return nil }
    guard let number = json.integer(as: type) else {
      throw self.error("\(name.text) must be a whole number \(range), without quotes")
    }
    return number
  }

  func headers() throws(InvalidRecordLine) -> [TopicRecord.Header] {
    guard let json = self[.headers], !json.isNull else { return [] }
    var scanner = JSONScanner(json.text)
    guard scanner.take("[") else { throw self.error("headers has the wrong type; \(Self.headerAdvice)") }
    var headers: [TopicRecord.Header] = []
    while scanner.take(",") || !scanner.take("]") {
      guard let element = try? scanner.value(),
        let fields = try Fields(element.text, line: self.line, header: headers.count)
      else { throw self.error("headers.[\(headers.count)] has the wrong type; \(Self.headerAdvice)") }
      guard let json = fields[.name] else { throw self.error("name is missing") }
      guard let name = json.string else { throw fields.noString(.name) }
      headers.append(.init(name: name, value: try fields.bytes(.value, or: .valueBase64)))
    }
    return headers
  }

  private func characters(_ json: WrittenValue, _ name: Name) throws(InvalidRecordLine) -> [UInt8] {
    guard let characters = json.characters else { throw self.noString(name) }
    return characters
  }

  private func noString(_ name: Name) -> InvalidRecordLine {
    let path = self.header.map { "headers.[\($0)]." } ?? ""
    return self.error("\(path)\(name.text) has the wrong type; it must be a string, even if it holds a number or JSON")
  }

  private func error(_ reason: String) -> InvalidRecordLine { InvalidRecordLine(line: self.line, reason: reason) }
}

/// The text of a value that the scanner has accepted. Its first byte tells its type.
private struct WrittenValue {
  let text: UnsafeRawBufferPointer

  var isNull: Bool { self.text[0] == UInt8(ascii: "n") }
  private var isString: Bool { self.text[0] == UInt8(ascii: "\"") }
  private var unquoted: UnsafeRawBufferPointer { .init(rebasing: self.text[1..<self.text.count - 1]) }

  /// The UTF-8 of a string; nil for any other value.
  var characters: [UInt8]? {
    guard self.isString else { return nil }
    var characters: [UInt8]? = []
    characters?.reserveCapacity(self.unquoted.count)
    var scanner = JSONScanner(self.text)
    try? scanner.scanString(into: &characters)
    return characters
  }

  var string: String? {
    guard self.isString else { return nil }
    let hasEscapes = self.unquoted.endOfUnescapedJSON(from: 0) < self.unquoted.count
    return hasEscapes
      ? String(decoding: self.characters ?? [], as: UTF8.self) : String(decoding: self.unquoted, as: UTF8.self)
  }

  func name(among known: [Fields.Name]) -> Fields.Name? {
    known.first { $0.isSpelled(self.unquoted) }
      ?? self.characters?.withUnsafeBytes { unescaped in known.first { $0.isSpelled(unescaped) } }
  }

  /// Also `3.0` and `3e2`.
  func integer<Number: FixedWidthInteger & Decodable>(as type: Number.Type) -> Number? {
    Number(String(decoding: self.text, as: UTF8.self))
      ?? (self.isNull ? nil : try? CheckedJSON.decode(type, from: Data(self.text)))
  }
}

extension JSONScanner {
  /// Reads a value within a record.
  fileprivate mutating func value() throws(Mistake) -> WrittenValue {
    _ = self.peek()
    let start = self.index
    try self.skipValue(levels: JSONTopicRecord.maximumDepth - 1)
    return WrittenValue(text: .init(rebasing: self.bytes[start..<self.index]))
  }

  /// Reads the name of a member, and its colon.
  fileprivate mutating func name() throws(Mistake) -> WrittenValue {
    _ = self.peek()
    let start = self.index
    var nothing: [UInt8]?
    try self.scanName(into: &nothing)
    var end = self.index
    while self.bytes[end - 1] != UInt8(ascii: "\"") { end -= 1 }
    return WrittenValue(text: .init(rebasing: self.bytes[start..<end]))
  }
}

/// A line that is to be a record and is none.
struct InvalidRecordLine: Error, Equatable, CustomStringConvertible {
  /// From 1.
  let line: Int
  /// Where the record begins, from 1: a line may have many.
  var column = 1
  let reason: String
  var advice = #"write, for example, {"key":"k","value":"v"}"#

  var description: String {
    let place = self.column == 1 ? "line \(self.line)" : "the object in line \(self.line), column \(self.column)"
    return "\(place) is not a record in JSON: \(self.reason): \(self.advice)"
  }
}
