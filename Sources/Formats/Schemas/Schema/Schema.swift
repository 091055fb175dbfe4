import SwiftProtobuf

package enum SchemaFormat: String, Sendable {
  case avro, protobuf, json

  /// Reads the `schemaType` of a registry's API, which leaves it out for Avro.
  package init(schemaType: String?) throws {
    guard let format = SchemaFormat(rawValue: schemaType?.lowercased() ?? "avro") else {
      throw SchemaError("the schema type '\(schemaType ?? "")' is not AVRO, PROTOBUF or JSON")
    }
    self = format
  }
}

/// A parsed schema with all that it refers to.
package struct Schema: Sendable {
  enum Definition {
    case avro(AvroSchema)
    /// Without a message, the frame chooses one, or else it is the first.
    case protobuf(ProtoSchema, message: Int?)
    case json(JSONSchema)
  }

  let definition: Definition

  package var format: SchemaFormat {
    switch definition {
    case .avro: .avro
    case .protobuf: .protobuf
    case .json: .json
    }
  }

  /// Other formats than Protobuf have nothing to choose.
  func choosing(message name: String?) throws -> Schema {
    guard let name, case .protobuf(let schema, _) = definition else { return self }
    return Schema(definition: .protobuf(schema, message: try schema.message(named: name)))
  }
}

extension Schema {
  /// - Parameter references: each comes after those that it needs.
  init(_ format: SchemaFormat, text: String, references: [(name: String, text: String)] = []) throws {
    let texts = references.map(\.text) + [text]
    switch format {
    case .avro:
      let documents = try texts.map { try ExactJSON(schema: $0, allowsComments: true) }
      definition = .avro(try AvroSchema(documents: documents))
    case .protobuf: definition = .protobuf(try ProtoSchema(files: texts.map(Self.descriptor)), message: nil)
    case .json:
      let documents = try references.map { ($0.name, try ExactJSON(schema: $0.text, allowsComments: false)) }
      let root = try ExactJSON(schema: text, allowsComments: false)
      definition = .json(try JSONCompiler.compile(root, references: documents, isStrict: false))
    }
  }

  init(descriptorSet bytes: [UInt8]) throws {
    guard
      let set = try? Google_Protobuf_FileDescriptorSet(serializedBytes: bytes, options: FileDescriptor.decodingOptions),
      !set.file.isEmpty
    else {
      throw SchemaError(
        "not a descriptor set of 'protoc --include_imports -o'; other schemas must end in .avsc, .proto or .json")
    }
    definition = .protobuf(try ProtoSchema(files: set.file), message: nil)
  }

  private static func descriptor(_ text: String) throws -> FileDescriptor {
    if let file = try FileDescriptor(base64: text) { return file }
    var file = try ProtoParser.parse(text)
    for index in file.messageType.indices { file.messageType[index].adjustMapsOfRegistry() }
    return file
  }
}
