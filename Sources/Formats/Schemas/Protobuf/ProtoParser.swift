import SwiftProtobuf

typealias FileDescriptor = Google_Protobuf_FileDescriptorProto
typealias MessageDescriptor = Google_Protobuf_DescriptorProto
typealias FieldDescriptor = Google_Protobuf_FieldDescriptorProto
typealias EnumDescriptor = Google_Protobuf_EnumDescriptorProto
typealias ServiceDescriptor = Google_Protobuf_ServiceDescriptorProto

/// Reads a .proto file into a descriptor whose names of types are still as they were written.
struct ProtoParser {
  static let scalars: [String: FieldDescriptor.TypeEnum] = [
    "double": .double, "float": .float, "int32": .int32, "int64": .int64, "uint32": .uint32, "uint64": .uint64,
    "sint32": .sint32, "sint64": .sint64, "fixed32": .fixed32, "fixed64": .fixed64, "sfixed32": .sfixed32,
    "sfixed64": .sfixed64, "bool": .bool, "string": .string, "bytes": .bytes,
  ]
  static let editions: [String: Google_Protobuf_Edition] = ["2023": .edition2023, "2024": .edition2024]

  private var tokens: ProtoTokens
  /// Refuses also those mistakes that do not keep a record from being read, and that a descriptor would not show.
  private let isStrict: Bool
  private var syntax = "proto2"
  /// The names of the declarations that are open.
  private var scope: [String] = []
  /// The options that the descriptor lacks, after the name of their declaration.
  private(set) var customOptions: [String] = []

  static func parse(_ text: String) throws -> FileDescriptor {
    var parser = try ProtoParser(text, isStrict: false)
    return try parser.file()
  }

  init(_ text: String, isStrict: Bool) throws {
    tokens = try ProtoTokens(text)
    self.isStrict = isStrict
  }

  mutating func file() throws -> FileDescriptor {
    var file = FileDescriptor()
    var top = MessageParts()
    var options: [ProtoOption] = []
    try version(of: &file)
    while !tokens.next.isEmpty {
      if try option(into: &options) || declaration(in: &top) { continue }
      if try tokens.take("service") {
        file.service.append(try service())
        continue
      }
      if try !file.hasPackage && tokens.take("package") {
        file.package = try tokens.name()
      } else if try tokens.take("import") {
        try dependency(of: &file)
      } else {
        throw tokens.expected("a declaration such as 'message'")
      }
      try tokens.expect(";")
    }
    file.messageType = top.nestedType
    file.enumType = top.enumType
    file.extension = top.extension
    try interpret(options, of: "") { file.options = $0 }
    return file
  }

  private mutating func version(of file: inout FileDescriptor) throws {
    guard tokens.next == "syntax" || tokens.next == "edition" else { return }
    let isEdition = try tokens.advance() == "edition"
    try tokens.expect("=")
    let version = try tokens.string()
    try tokens.expect(";")
    syntax = isEdition ? "editions" : version
    file.syntax = syntax
    if isEdition { file.edition = Self.editions[version] ?? .unknown }
  }

  private mutating func dependency(of file: inout FileDescriptor) throws {
    if try tokens.take("option") { return file.optionDependency.append(try tokens.string()) }
    if try tokens.take("public") {
      file.publicDependency.append(Int32(file.dependency.count))
    } else if try tokens.take("weak") {
      file.weakDependency.append(Int32(file.dependency.count))
    }
    file.dependency.append(try tokens.string())
  }

  /// Reads one of the declarations that both files and messages have, if one is next.
  private mutating func declaration(in parent: inout MessageParts) throws -> Bool {
    var visibility: Google_Protobuf_SymbolVisibility?
    if tokens.next == "export" || tokens.next == "local", ["message", "enum"].contains(try tokens.afterNext()) {
      visibility = try tokens.advance() == "export" ? .visibilityExport : .visibilityLocal
    }
    if try tokens.take("message") {
      var message = try message(named: tokens.name())
      if let visibility { message.visibility = visibility }
      parent.nestedType.append(message)
    } else if try tokens.take("enum") {
      var enumeration = try enumeration()
      if let visibility { enumeration.visibility = visibility }
      parent.enumType.append(enumeration)
    } else if try tokens.take("extend") {
      try extensions(in: &parent)
    } else {
      return false
    }
    return true
  }

  /// Reads statements in braces, and returns the options among them.
  private mutating func block(_ name: String, statement: (inout ProtoParser) throws -> Void) throws -> [ProtoOption] {
    try Limits.check(depth: scope.count, limit: Limits.declarationDepth)
    scope.append(try Limits.fullName(name, in: scope.last ?? ""))
    defer { scope.removeLast() }
    var options: [ProtoOption] = []
    try tokens.expect("{")
    while try !tokens.take("}") {
      if try !option(into: &options) { try statement(&self) }
    }
    return options
  }

  private mutating func message(named name: String) throws -> MessageDescriptor {
    var message = MessageParts()
    let options = try block(name) { parser in
      if try parser.declaration(in: &message) || parser.ranges(of: &message) { return }
      if try parser.tokens.take("oneof") { return try parser.oneof(in: &message) }
      let field = try parser.field(in: &message)
      message.field.append(field)
    }
    var descriptor = message.descriptor(named: name)
    try interpret(options, of: name) { descriptor.options = $0 }
    return descriptor
  }

  private mutating func oneof(in message: inout MessageParts) throws {
    var oneof = Google_Protobuf_OneofDescriptorProto()
    oneof.name = try tokens.name()
    let options = try block(oneof.name) { parser in
      var field = try parser.field(in: &message, isInOneof: true)
      field.oneofIndex = Int32(message.oneofDecl.count)
      message.field.append(field)
    }
    try interpret(options, of: oneof.name) { oneof.options = $0 }
    message.oneofDecl.append(oneof)
  }

  private mutating func extensions(in parent: inout MessageParts) throws {
    let extendee = try tokens.name()
    let options = try block("") { parser in
      var field = try parser.field(in: &parent)
      field.extendee = extendee
      parent.extension.append(field)
    }
    guard options.isEmpty else { throw tokens.problem("'extend' has no options") }
  }

  private mutating func field(in parent: inout MessageParts, isInOneof: Bool = false) throws -> FieldDescriptor {
    let label = ["optional", "required", "repeated"].contains(tokens.next) ? try tokens.advance() : ""
    let type = try tokens.name()
    let isMap = try type == "map" && tokens.take("<")
    let takesLabel = !isMap && !isInOneof
    if isStrict,
      label.isEmpty ? takesLabel && syntax == "proto2" : !takesLabel || syntax == "editions" && label != "repeated"
    {
      throw tokens.problem(
        label.isEmpty ? "a field of proto2 must be optional, required or repeated" : "'\(label)' is not allowed here")
    }
    var field = try isMap ? map(in: &parent) : Self.field(tokens.name(), type: type, number: number())
    field.label = isMap || label == "repeated" ? .repeated : label == "required" ? .required : .optional
    if label == "optional", takesLabel, syntax == "proto3" { field.proto3Optional = true }
    try options(of: &field)
    if type == "group", tokens.next == "{" {
      parent.nestedType.append(try message(named: field.name))
      field.type = .group
      field.typeName = field.name
      field.name = field.name.lowercased()
    } else {
      try tokens.expect(";")
    }
    // protoc gives the features of a map to its key and its value.
    if isMap, field.options.hasFeatures {
      for index in 0...1 {
        parent.nestedType[parent.nestedType.count - 1].field[index].options.features = field.options.features
      }
    }
    return field
  }

  private mutating func map(in parent: inout MessageParts) throws -> FieldDescriptor {
    var entry = MessageDescriptor()
    entry.options.mapEntry = true
    entry.field.append(Self.field("key", type: try tokens.name(), number: 1))
    try tokens.expect(",")
    entry.field.append(Self.field("value", type: try tokens.name(), number: 2))
    try tokens.expect(">")
    let name = try tokens.name()
    entry.name = MessageDescriptor.entryName(ofMap: name)
    parent.nestedType.append(entry)
    return Self.field(name, type: entry.name, number: try number())
  }

  private static func field(_ name: String, type: String, number: Int32) -> FieldDescriptor {
    var field = FieldDescriptor()
    field.name = name
    field.number = number
    if let scalar = scalars[type] { field.type = scalar } else { field.typeName = type }
    return field
  }

  /// Two of a field's options are attributes in its descriptor.
  private mutating func options(of field: inout FieldDescriptor) throws {
    var others: [ProtoOption] = []
    for option in try bracketedOptions() {
      switch (option.name, option.value) {
      case ("json_name", .bytes(let bytes)): field.jsonName = String(decoding: bytes, as: UTF8.self)
      case ("default", .bytes(let bytes)) where field.type == .bytes: field.defaultValue = ProtoLiteral.escaped(bytes)
      case ("default", .bytes(let bytes)) where field.type == .string:
        field.defaultValue = String(decoding: bytes, as: UTF8.self)
      case ("default", .word(let word)) where field.type != .string && field.type != .bytes: field.defaultValue = word
      case ("default", _), ("json_name", _):
        if isStrict { throw tokens.problem("the \(option.name) of \(field.name) has the wrong type") }
      default: others.append(option)
      }
    }
    try interpret(others, of: field.name) { field.options = $0 }
  }

  private mutating func ranges(of message: inout MessageParts) throws -> Bool {
    guard tokens.next == "reserved" || tokens.next == "extensions" else { return false }
    let isReserved = try tokens.advance() == "reserved"
    if isReserved, let names = try reservedNames() {
      message.reservedName += names
    } else {
      for range in try ranges(maximum: Int32(ProtoField.numbers.upperBound)) {
        let end = Int32(clamping: Int(range.upperBound) + 1)
        if isReserved {
          message.reservedRange.append(
            .with {
              $0.start = range.lowerBound
              $0.end = end
            })
        } else {
          message.extensionRange.append(
            .with {
              $0.start = range.lowerBound
              $0.end = end
            })
        }
      }
    }
    // protoc keeps the standard options of a range out of descriptors too.
    if !isReserved { note(custom: try bracketedOptions(), of: "") }
    try tokens.expect(";")
    return true
  }

  private mutating func ranges(maximum: Int32) throws -> [ClosedRange<Int32>] {
    var ranges: [ClosedRange<Int32>] = []
    repeat {
      let first = try tokens.integer()
      let last = try !tokens.take("to") ? first : tokens.take("max") ? maximum : tokens.integer()
      guard first <= last else { throw tokens.problem("the range from \(first) to \(last) is empty") }
      ranges.append(first...last)
    } while try tokens.take(",")
    return ranges
  }

  private mutating func reservedNames() throws -> [String]? {
    guard tokens.isAtString || ProtoTokens.isIdentifier(tokens.next) else { return nil }
    var names: [String] = []
    repeat { names.append(try tokens.isAtString ? tokens.string() : tokens.name()) } while try tokens.take(",")
    return names
  }

  private mutating func enumeration() throws -> EnumDescriptor {
    let name = try tokens.name()
    var parts = EnumParts()
    let options = try block(name) { try $0.statement(of: &parts) }
    var enumeration = parts.descriptor(named: name)
    try interpret(options, of: enumeration.name) { enumeration.options = $0 }
    return enumeration
  }

  private mutating func statement(of enumeration: inout EnumParts) throws {
    let name = try tokens.name()
    if name != "reserved" || tokens.next == "=" {
      var value = Google_Protobuf_EnumValueDescriptorProto()
      value.name = name
      value.number = try number()
      try interpret(bracketedOptions(), of: name) { value.options = $0 }
      enumeration.value.append(value)
    } else if let names = try reservedNames() {
      enumeration.reservedName += names
    } else {
      for range in try ranges(maximum: .max) {
        enumeration.reservedRange.append(
          .with {
            $0.start = range.lowerBound
            $0.end = range.upperBound
          })
      }
    }
    try tokens.expect(";")
  }

  private mutating func service() throws -> ServiceDescriptor {
    var service = ServiceDescriptor()
    service.name = try tokens.name()
    let options = try block(service.name) { service.method.append(try $0.method()) }
    try interpret(options, of: service.name) { service.options = $0 }
    return service
  }

  private mutating func method() throws -> Google_Protobuf_MethodDescriptorProto {
    var method = Google_Protobuf_MethodDescriptorProto()
    try tokens.expect("rpc")
    method.name = try tokens.name()
    try tokens.expect("(")
    if try tokens.take("stream") { method.clientStreaming = true }
    method.inputType = try tokens.name()
    for token in [")", "returns", "("] { try tokens.expect(token) }
    if try tokens.take("stream") { method.serverStreaming = true }
    method.outputType = try tokens.name()
    try tokens.expect(")")
    if try tokens.take(";") { return method }
    let options = try block(method.name) { throw $0.tokens.expected("'option'") }
    try interpret(options, of: method.name) { method.options = $0 }
    return method
  }

  private mutating func number() throws -> Int32 {
    try tokens.expect("=")
    return try tokens.integer()
  }

  /// Reads an option or an empty statement, if one is next.
  private mutating func option(into options: inout [ProtoOption]) throws -> Bool {
    guard tokens.next == "option", try tokens.afterNext() != "=" else { return try tokens.take(";") }
    try tokens.advance()
    options.append(try ProtoOption(from: &tokens))
    try tokens.expect(";")
    return true
  }

  private mutating func bracketedOptions() throws -> [ProtoOption] {
    var options: [ProtoOption] = []
    guard try tokens.take("[") else { return options }
    repeat { options.append(try ProtoOption(from: &tokens)) } while try tokens.take(",")
    try tokens.expect("]")
    return options
  }

  /// - Parameter store: is called only if there are options that a descriptor holds.
  private mutating func interpret<Options: Message>(
    _ options: [ProtoOption], of owner: String, store: (Options) -> Void
  ) throws {
    var bytes: [UInt8] = []
    var custom: [ProtoOption] = []
    for option in options {
      do {
        if let field = try Options.field(for: option) { bytes += field } else { custom.append(option) }
      } catch {
        if isStrict { throw tokens.problem("\(error)") }
      }
    }
    note(custom: custom, of: owner)
    if !bytes.isEmpty { store(try Options(serializedBytes: bytes)) }
  }

  private mutating func note(custom options: [ProtoOption], of owner: String) {
    guard !options.isEmpty else { return }
    let texts = options.sorted { $0.name < $1.name }.map(\.text)
    customOptions.append("\(scope.last ?? "").\(owner): \(texts.joined(separator: ", "))")
  }
}

extension String {
  /// The name that protoc gives a field in JSON.
  var camelCased: String {
    let words = split(separator: "_", omittingEmptySubsequences: false)
    return words.dropFirst().reduce(into: String(words[0])) { $0 += "\($1.prefix(1).uppercased())\($1.dropFirst())" }
  }
}
