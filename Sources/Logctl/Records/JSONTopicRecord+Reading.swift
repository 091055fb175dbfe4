import Basics
import FoundationEssentials
import ProgLogClient
import Schemas

extension JSONTopicRecord {
  /// - Parameter number: of the line in which the record begins, from 1.
  init(line: [UInt8], number: Int) throws(InvalidRecordLine) {
    guard let json = try? ExactJSON(parsing: line) else {
      guard String(validating: line, as: UTF8.self) == nil else {
        throw InvalidRecordLine(line: number, reason: "it is not valid JSON")
      }
      throw InvalidRecordLine(
        line: number, reason: "it is not UTF-8", advice: "save the input as UTF-8, or give bytes as value_base64")
    }
    guard case .object(let members) = json else {
      throw InvalidRecordLine(line: number, reason: "it has the wrong type")
    }
    let fields = try Fields(members, line: number)
    let headers = try fields.headers()
    let hasKey = fields[.key] != nil || fields[.keyBase64] != nil
    let key = hasKey ? try fields.bytes(.key, or: .keyBase64) : nil
    self.init(TopicRecord(key: key, value: try fields.bytes(.value, or: .valueBase64), headers: headers))
    self.record.timestampMilliseconds = try fields.integer(
      .timestampMilliseconds, as: Int64.self, "of milliseconds since 1970")
    self.partition = try fields.integer(.partition, as: UInt32.self, "from 0").map { Int($0) }
    self.offset = fields[.offset]?.integer(as: UInt64.self)
    if case .string(let topic)? = fields[.topic] { self.topic = topic }
  }
}

/// The members of a record or of one of its headers.
private struct Fields {
  /// It has no raw values, with which `==` could compare strings.
  enum Name {
    case value, key, topic, partition, offset, timestampMilliseconds, headers, name, keyBase64, valueBase64
    /// Printed by `consume` without `--topic`; not read.
    case term

    var text: String {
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
  }

  private static let headerAdvice = #"headers are written as [{"name":"n","value":"v"}]"#

  private let members: [ExactJSON.Member]
  private let names: [Name?]
  private let line: Int
  /// The header's place among the record's; nil for the record itself.
  private let header: Int?

  init(_ members: [ExactJSON.Member], line: Int, header: Int? = nil) throws(InvalidRecordLine) {
    let known = header == nil ? Name.ofRecord : Name.ofHeader
    self.members = members
    self.names = members.map { member in known.first { $0.text == member.name } }
    self.line = line
    self.header = header
    // A misspelt name would else be a record that lacks something.
    guard let unknown = zip(members, self.names).lazy.filter({ $0.1 == nil }).map({ $0.0.name }).min() else { return }
    throw InvalidRecordLine(
      line: line,
      reason: "there is no field '\(unknown)'; known ones are \(known.map(\.text).joined(separator: ", "))",
      advice: "correct the name, or leave out --input json to send each line as a value")
  }

  subscript(name: Name) -> ExactJSON? { self.names.firstIndex(of: name).map { self.members[$0].value } }

  /// Exactly one of the two names must be there.
  func bytes(_ text: Name, or base64: Name) throws(InvalidRecordLine) -> [UInt8]? {
    switch (self[text], self[base64]) {
    case (.null?, nil): return nil
    case (let json?, nil): return Array(try self.string(json, text).utf8)
    case (nil, let json?):
      guard let data = Data(base64Encoded: try self.string(json, base64)) else {
        throw self.error("\(base64.text) is not base64")
      }
      return Array(data)
    case (_?, _?): throw self.error("it has both \(text.text) and \(base64.text): leave out one")
    case (nil, nil): throw self.error("it has neither \(text.text) nor \(base64.text); null stands for none")
    }
  }

  /// - Parameter range: completes "a whole number" in the error.
  func integer<Number: FixedWidthInteger & Decodable>(
    _ name: Name, as type: Number.Type, _ range: String
  ) throws(InvalidRecordLine) -> Number? {
    guard let json = self[name], json != .null else { return nil }
    guard let number = json.integer(as: type) else {
      throw self.error("\(name.text) must be a whole number \(range), without quotes")
    }
    return number
  }

  func headers() throws(InvalidRecordLine) -> [TopicRecord.Header] {
    guard let json = self[.headers], json != .null else { return [] }
    guard case .array(let elements) = json else { throw self.error("headers has the wrong type; \(Self.headerAdvice)") }
    var headers: [TopicRecord.Header] = []
    for (index, element) in elements.enumerated() {
      guard case .object(let members) = element else {
        throw self.error("headers.[\(index)] has the wrong type; \(Self.headerAdvice)")
      }
      let fields = try Fields(members, line: self.line, header: index)
      guard let name = fields[.name] else { throw self.error("name is missing") }
      headers.append(.init(name: try fields.string(name, .name), value: try fields.bytes(.value, or: .valueBase64)))
    }
    return headers
  }

  private func string(_ json: ExactJSON, _ name: Name) throws(InvalidRecordLine) -> String {
    if case .string(let text) = json { return text }
    let path = (self.header.map { "headers.[\($0)]." } ?? "") + name.text
    throw self.error("\(path) has the wrong type; it must be a string, even if it holds a number or JSON")
  }

  private func error(_ reason: String) -> InvalidRecordLine { InvalidRecordLine(line: self.line, reason: reason) }
}

extension ExactJSON {
  /// Also `3.0` and `3e2`.
  fileprivate func integer<Number: FixedWidthInteger & Decodable>(as type: Number.Type) -> Number? {
    guard case .number(let text) = self else { return nil }
    return Number(text) ?? (try? CheckedJSON.decode(type, from: Data(text.utf8)))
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
