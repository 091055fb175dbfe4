import Basics
import SwiftProtobuf

extension SchemaText {
  /// Reads an .avsc, .proto or .json file, or a registry's answer that was saved.
  package init(file: String) throws {
    let ending = file.split(separator: ".").last?.lowercased()
    guard ["avsc", "proto", "json"].contains(ending) else {
      throw SchemaError("\(file): the name must end in .avsc (Avro), .proto (Protobuf) or .json (JSON Schema)")
    }
    let bytes = try SmallFile.read(file, limit: Limits.schemaBytes)
    do {
      let text = try EditedText(decoding: bytes).text
      self = try ending == "proto" ? Self.protobuf(text) : Self.json(text, isAvro: ending == "avsc")
    } catch {
      throw SchemaError("\(file): \(error)")
    }
  }

  /// The imports of Protobuf that still need a reference.
  package var openImports: [String] {
    guard format == .protobuf, let file = try? ProtoParser.parse(text) else { return [] }
    return file.dependency.filter { name in
      !ParsedSchema.isBuiltIn(import: name) && !references.contains { $0.name == name }
    }
  }

  private static func protobuf(_ text: String) throws -> SchemaText {
    // The registry's own message could not say which of several files has the mistake.
    _ = try ProtoParser.parse(text)
    // A checkout on Windows must give the same schema.
    return SchemaText(format: .protobuf, text: text.replacing("\r\n", with: "\n"))
  }

  private static func json(_ text: String, isAvro: Bool) throws -> SchemaText {
    let json = try ExactJSON(parsing: Array(text.utf8), allowsComments: true)
    if json["type"] == nil, json["schema"]?.string != nil { return try SchemaText(answer: json) }
    // Comments are dropped, because only Java's consumers could read them.
    let schema = SchemaText(format: isAvro || json.isAvroSchema ? .avro : .json, text: json.text)
    if schema.format == .json { try (try? Schema(.json, text: schema.text))?.refuseIfVacuous(json) }
    return schema
  }
}
