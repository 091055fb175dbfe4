import Basics
import SwiftProtobuf

extension Schema {
  /// Reads an .avsc, .proto or .json (JSON Schema) file; any other is taken for a descriptor set.
  ///
  /// - Parameters:
  ///   - message: the full or short name of a Protobuf message.
  ///   - importPaths: directories to look for imports in, before the file's own.
  package init(file: String, message: String? = nil, importPaths: [String] = []) throws {
    var reader = SchemaFileReader(directories: importPaths + [SmallFile.directory(of: file)])
    do {
      self = try reader.schema(file).choosing(message: message)
    } catch let error as FileError {
      throw SchemaError("\(error)")
    } catch {
      let missing = reader.missingImports.joined(separator: ", ")
      throw SchemaError("\(file): \(error)" + (missing.isEmpty ? "" : "; add the import path that has \(missing)"))
    }
  }
}

private struct SchemaFileReader {
  let directories: [String]
  /// These matter only if a type is missing too: many imports declare nothing but options.
  var missingImports: [String] = []
  var bytesRead = 0

  mutating func schema(_ path: String) throws -> Schema {
    switch path.split(separator: ".").last?.lowercased() {
    case "avsc": return try Self.schema(inJSON: text(path), isAvro: true)
    case "json": return try Self.schema(inJSON: text(path), isAvro: false)
    case "proto":
      return Schema(definition: .protobuf(try ProtoSchema(files: protoFiles(path).reversed()), message: nil))
    default: return try Schema(descriptorSet: SmallFile.read(path, limit: Limits.schemaBytes))
    }
  }

  private static func schema(inJSON text: String, isAvro: Bool) throws -> Schema {
    let json = try ExactJSON(parsing: Array(text.utf8), allowsComments: true)
    if json["type"] == nil, let registered = json["schema"]?.string {
      guard json["references"]?.elements?.isEmpty ?? true else {
        throw SchemaError("this answer of a registry refers to other schemas; use the registry in place of the file")
      }
      return try Schema(SchemaFormat(schemaType: json["schemaType"]?.string), text: registered)
    }
    if isAvro || json.isAvroSchema { return try Schema(.avro, text: text) }
    let schema = try Schema(.json, text: text)
    try schema.refuseIfVacuous(json)
    return schema
  }

  private mutating func protoFiles(_ path: String) throws -> [FileDescriptor] {
    var files = [try ProtoParser.parse(text(path))]
    var pending = files[0].dependency
    var seen: Set<String> = []
    while let name = pending.popLast() {
      guard seen.insert(name).inserted else { continue }
      guard seen.count <= Limits.references else { throw SchemaError("it has more than \(Limits.references) imports") }
      guard let found = directories.map({ "\($0)/\(name)" }).first(where: SmallFile.exists) else {
        if !BuiltInProtos.has(file: name) { missingImports.append(name) }
        continue
      }
      do { files.append(try ProtoParser.parse(text(found))) } catch { throw SchemaError("import \(name): \(error)") }
      pending += files[files.count - 1].dependency
    }
    return files
  }

  private mutating func text(_ path: String) throws -> String {
    let bytes = try SmallFile.read(path, limit: Limits.schemaBytes)
    bytesRead += bytes.count
    guard bytesRead <= Limits.schemaBytes else {
      throw SchemaError("the files have more than \(Limits.schemaBytes >> 20) MiB together")
    }
    return try EditedText(decoding: bytes).text
  }
}
