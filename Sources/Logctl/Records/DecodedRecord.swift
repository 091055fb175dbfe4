import ProgLogClient
import Schemas

/// The result of decoding a record's key and value.
struct DecodedRecord {
  /// The fields that decoding adds to a record in JSON, after `key_` or `value_`. The bytes keep their own fields, so that a copy is exact.
  enum Field: String, CaseIterable {
    case json
    case schemaID = "schema_id"
    /// The name of the Avro record or the Protobuf message.
    case type
    case error

    func name(_ part: RecordPart) -> String { "\(part.rawValue)_\(self.rawValue)" }

    static let names = Set(RecordPart.allCases.flatMap { part in Self.allCases.map { $0.name(part) } })
  }

  var parts: [RecordPart: DecodeResult] = [:]

  /// nil: the part is not decoded.
  func text(of part: RecordPart) -> [UInt8]? {
    if case .decoded(let value)? = self.parts[part] { Array(value.json.text.utf8) } else { nil }
  }

  func jsonLine(of record: JSONTopicRecord) -> [UInt8] {
    var added = ""
    for part in RecordPart.allCases {
      func add(_ field: Field, _ value: ExactJSON?) {
        if let value { added += ",\"\(field.name(part))\":\(value.text)" }
      }
      switch self.parts[part] {
      case .decoded(let value)?:
        add(.schemaID, value.schemaID.map { .number("\($0)") })
        add(.type, value.name.map { .string($0) })
        add(.json, value.json)
      case .undecodable(let reason)?: add(.error, .string(reason))
      case .plain?, nil: break
      }
    }
    var line: [UInt8] = []
    record.append(to: &line, adding: added)
    return line
  }
}
