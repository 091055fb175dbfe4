import Testing

@testable import Schemas

func bytes(_ hex: String) -> [UInt8] { hex.split(separator: " ").compactMap { UInt8($0, radix: 16) } }

func expectRefusal(_ part: String, at location: SourceLocation = #_sourceLocation, _ body: () throws -> Any) {
  let message = #expect(throws: SchemaError.self, sourceLocation: location) { try body() }?.description ?? ""
  #expect(message.contains(part), sourceLocation: location)
}

extension Schema {
  func read(_ hex: String) throws -> String { try decode(bytes(hex), id: nil).json.text }
  func write(_ json: String) throws -> [UInt8] { try PayloadEncoder(schema: self).encode(text: Array(json.utf8)) }
}

extension DecodeResult {
  var shown: String {
    switch self {
    case .plain: "plain"
    case .decoded(let value): value.json.text
    case .undecodable(let reason): reason
    }
  }
}
