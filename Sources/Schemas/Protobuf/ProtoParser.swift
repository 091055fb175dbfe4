import SwiftProtobuf

typealias FileDescriptor = Google_Protobuf_FileDescriptorProto
typealias MessageDescriptor = Google_Protobuf_DescriptorProto
typealias FieldDescriptor = Google_Protobuf_FieldDescriptorProto
typealias EnumDescriptor = Google_Protobuf_EnumDescriptorProto

/// Reads from a .proto file all that decides the bytes and the JSON. Services and most options are skipped.
struct ProtoParser {
  private typealias Options = [String: String]

  private static let scalars: [String: FieldDescriptor.TypeEnum] = [
    "double": .double, "float": .float, "int32": .int32, "int64": .int64, "uint32": .uint32, "uint64": .uint64,
    "sint32": .sint32, "sint64": .sint64, "fixed32": .fixed32, "fixed64": .fixed64, "sfixed32": .sfixed32,
    "sfixed64": .sfixed64, "bool": .bool, "string": .string, "bytes": .bytes,
  ]

  private var tokens: ProtoTokens

  static func parse(_ text: String) throws -> FileDescriptor {
    var parser = ProtoParser(tokens: try ProtoTokens(text))
    return try parser.file()
  }

  private mutating func file() throws -> FileDescriptor {
    var file = FileDescriptor()
    var top = MessageDescriptor()
    var options = Options()
    while !tokens.next.isEmpty {
      if try declaration(in: &top, options: &options, depth: 0) { continue }
      if try tokens.take("service") {
        try tokens.skip(until: ["{"])
        try tokens.advance()
        try tokens.skip(until: ["}"])
        try tokens.advance()
        continue
      }
      if tokens.next == "syntax" || tokens.next == "edition" {
        let isEdition = try tokens.advance() == "edition"
        try tokens.expect("=")
        let version = try tokens.string()
        file.syntax = isEdition ? "editions" : version
      } else if try tokens.take("package") {
        file.package = try tokens.name()
      } else if try tokens.take("import") {
        _ = try tokens.take("public") || tokens.take("weak") || tokens.take("option")
        file.dependency.append(try tokens.string())
      } else {
        throw tokens.expected("a declaration such as 'message'")
      }
      try tokens.expect(";")
    }
    file.messageType = top.nestedType
    file.enumType = top.enumType
    file.extension = top.extension
    file.options.features = Self.features(options)
    return file
  }

  /// Reads one of the statements that both files and messages have, if one is next.
  private mutating func declaration(
    in parent: inout MessageDescriptor, options: inout Options, depth: Int
  ) throws -> Bool {
    _ = try tokens.take("export") || tokens.take("local")
    if try tokens.take("message") {
      parent.nestedType.append(try message(named: tokens.name(), depth: depth + 1))
    } else if try tokens.take("enum") {
      parent.enumType.append(try enumeration())
    } else if try tokens.take("extend") {
      let extendee = try tokens.name()
      for var field in try fields(in: &parent, depth: depth) {
        field.extendee = extendee
        parent.extension.append(field)
      }
    } else if try tokens.take("option") {
      try option(into: &options, ends: [";"])
    } else {
      return try tokens.take(";")
    }
    return true
  }

  private mutating func message(named name: String, depth: Int) throws -> MessageDescriptor {
    try Limits.check(depth: depth)
    var message = MessageDescriptor()
    var options = Options()
    message.name = name
    try tokens.expect("{")
    while try !tokens.take("}") {
      if try declaration(in: &message, options: &options, depth: depth) || skip(["reserved", "extensions"]) {
        continue
      }
      if try tokens.take("oneof") {
        message.oneofDecl.append(try .with { $0.name = try tokens.name() })
        for var field in try fields(in: &message, depth: depth) {
          field.oneofIndex = Int32(message.oneofDecl.count - 1)
          message.field.append(field)
        }
      } else {
        let field = try field(in: &message, depth: depth)
        message.field.append(field)
      }
    }
    if options["map_entry"] == "true" { message.options.mapEntry = true }
    return message
  }

  private mutating func fields(in parent: inout MessageDescriptor, depth: Int) throws -> [FieldDescriptor] {
    var fields: [FieldDescriptor] = []
    try tokens.expect("{")
    while try !tokens.take("}") {
      if try !skip(["option", ";"]) { fields.append(try field(in: &parent, depth: depth)) }
    }
    return fields
  }

  private mutating func field(in parent: inout MessageDescriptor, depth: Int) throws -> FieldDescriptor {
    let label = ["optional", "required", "repeated"].contains(tokens.next) ? try tokens.advance() : ""
    let type = try tokens.name()
    var field: FieldDescriptor
    if type == "map", try tokens.take("<") {
      var entry = MessageDescriptor()
      entry.options.mapEntry = true
      entry.field.append(Self.field("key", type: try tokens.name(), number: 1))
      try tokens.expect(",")
      entry.field.append(Self.field("value", type: try tokens.name(), number: 2))
      try tokens.expect(">")
      let name = try tokens.name()
      entry.name = MessageDescriptor.entryName(ofMap: name)
      parent.nestedType.append(entry)
      field = Self.field(name, type: entry.name, number: try number())
      field.label = .repeated
    } else {
      field = try Self.field(tokens.name(), type: type, number: number())
      field.label = label == "repeated" ? .repeated : label == "required" ? .required : .optional
      field.proto3Optional = label == "optional"
    }
    let options = try bracketedOptions()
    if !options.isEmpty { field.options.features = Self.features(options) }
    if let packed = options["packed"] { field.options.packed = packed == "true" }
    if let name = options["json_name"] { field.jsonName = name }
    if type == "group", tokens.next == "{" {
      parent.nestedType.append(try message(named: field.name, depth: depth + 1))
      field.type = .group
      field.typeName = field.name
      field.name = field.name.lowercased()
    } else {
      try tokens.expect(";")
    }
    return field
  }

  private static func field(_ name: String, type: String, number: Int32) -> FieldDescriptor {
    var field = FieldDescriptor()
    field.name = name
    field.number = number
    if let scalar = scalars[type] { field.type = scalar } else { field.typeName = type }
    return field
  }

  private mutating func enumeration() throws -> EnumDescriptor {
    var enumeration = EnumDescriptor()
    enumeration.name = try tokens.name()
    try tokens.expect("{")
    while try !tokens.take("}") {
      if try skip(["option", "reserved", ";"]) { continue }
      var value = Google_Protobuf_EnumValueDescriptorProto()
      value.name = try tokens.name()
      value.number = try number()
      _ = try bracketedOptions()
      try tokens.expect(";")
      enumeration.value.append(value)
    }
    return enumeration
  }

  private mutating func number() throws -> Int32 {
    try tokens.expect("=")
    return try tokens.integer()
  }

  /// Skips a statement if it begins with one of these words.
  private mutating func skip(_ keywords: [String]) throws -> Bool {
    guard keywords.contains(tokens.next) else { return false }
    try tokens.skip(until: [";"])
    return try tokens.take(";")
  }

  private mutating func bracketedOptions() throws -> Options {
    var options = Options()
    guard try tokens.take("[") else { return options }
    repeat { try option(into: &options, ends: ["]", ","]) } while try tokens.advance() == ","
    return options
  }

  private mutating func option(into options: inout Options, ends: [String]) throws {
    let name = tokens.next
    try tokens.skip(until: ["="])
    try tokens.advance()
    if name == "features", try tokens.take("{") {
      while try !tokens.take("}") {
        let feature = try tokens.name()
        try tokens.expect(":")
        options["features.\(feature)"] = try tokens.advance()
        _ = try tokens.take(",")
      }
    }
    options[name] = tokens.isAtString ? try tokens.string() : tokens.next
    try tokens.skip(until: ends)
  }

  private static func features(_ options: Options) -> Google_Protobuf_FeatureSet {
    var features = Google_Protobuf_FeatureSet()
    if let value = options["features.field_presence"] {
      features.fieldPresence =
        value == "IMPLICIT" ? .implicit : value == "LEGACY_REQUIRED" ? .legacyRequired : .explicit
    }
    if let value = options["features.repeated_field_encoding"] {
      features.repeatedFieldEncoding = value == "EXPANDED" ? .expanded : .packed
    }
    if let value = options["features.message_encoding"] {
      features.messageEncoding = value == "DELIMITED" ? .delimited : .lengthPrefixed
    }
    return features
  }
}

extension String {
  /// The name that protoc gives a field in JSON.
  var camelCased: String {
    let words = split(separator: "_", omittingEmptySubsequences: false)
    return words.dropFirst().reduce(into: String(words[0])) { $0 += "\($1.prefix(1).uppercased())\($1.dropFirst())" }
  }
}
