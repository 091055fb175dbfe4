import SwiftProtobuf

/// Completes descriptors as protoc does: with full names of types, JSON names, and a oneof for each `optional` of proto3.
struct ProtoLinker {
  private var symbols: ProtoSymbols
  private var visible: Set<Int>?

  /// - Parameter references: each has the name by which it is imported.
  /// - Returns: the file, its references, and the built-in files that they need.
  static func link(_ file: FileDescriptor, references: [FileDescriptor], isStrict: Bool) throws -> [FileDescriptor] {
    var files = [file] + references
    var indexes = Dictionary(zip(references.map(\.name), 1...)) { $1 }
    let builtIns = try BuiltInProtos.files.get()
    var pending = isStrict ? files.flatMap(\.dependency) : builtIns.map(\.name)
    while let name = pending.popLast() {
      guard indexes[name] == nil else { continue }
      if let builtIn = builtIns.first(where: { $0.name == name }) {
        indexes[name] = files.count
        files.append(builtIn)
        pending += builtIn.dependency
      } else if !BuiltInProtos.has(file: name) {
        throw SchemaError("the import '\(name.prefix(200))' is not among the references")
      }
    }
    var linker = ProtoLinker(symbols: try ProtoSymbols(files, strictCount: isStrict ? 1 + references.count : 0))
    for index in files.indices {
      linker.visible = isStrict ? visibleFiles(from: index, among: files, indexes: indexes) : nil
      try linker.link(&files[index])
    }
    if isStrict { try ProtoRules(file: files[0], symbols: linker.symbols).check() }
    return files
  }

  private static func visibleFiles(from start: Int, among files: [FileDescriptor], indexes: [String: Int]) -> Set<Int> {
    var visible: Set = [start]
    var pending = files[start].dependency
    while let name = pending.popLast() {
      guard let index = indexes[name], visible.insert(index).inserted else { continue }
      pending += files[index].publicDependency.map { files[index].dependency[Int($0)] }
    }
    return visible
  }

  private mutating func link(_ file: inout FileDescriptor) throws {
    let scope = file.package
    let top = try linked(file.declarations, named: scope)
    file.messageType = top.nestedType
    file.extension = top.extension
    if file.syntax == "proto2" { file.clearSyntax() }
    for index in file.service.indices {
      file.service[index].method = try file.service[index].method.map { written in
        var method = written
        method.inputType = try message(written.inputType, from: scope)
        method.outputType = try message(written.outputType, from: scope)
        return method
      }
    }
  }

  private mutating func linked(_ written: MessageDescriptor, named scope: String) throws -> MessageDescriptor {
    var message = written
    message.nestedType = try written.nestedInOrderOfFrames.map {
      try linked($0, named: Limits.fullName($0.name, in: scope))
    }
    message.extension = try written.extension.map { field in
      try within("\(scope).\(field.name)") { try linked(field, in: scope) }
    }
    message.field = try written.field.map { field in
      try within("\(scope).\(field.name)") { try linked(field, in: scope) }
    }
    try Self.addOneofs(to: &message)
    return message
  }

  private static func addOneofs(to message: inout MessageDescriptor) throws {
    var fields = message.field
    var oneofs = message.oneofDecl
    guard fields.allSatisfy({ !$0.hasOneofIndex || oneofs.indices.contains(Int($0.oneofIndex)) }) else {
      throw SchemaError("a field of \(message.name) is in a oneof that does not exist")
    }
    var names = Set(fields.map(\.name) + oneofs.map(\.name) + message.nestedType.map(\.name))
    for index in fields.indices where fields[index].proto3Optional && !fields[index].hasOneofIndex {
      var name = "_" + fields[index].name.trimmingPrefix("_")
      while !names.insert(name).inserted { name = "X" + name }
      fields[index].oneofIndex = Int32(oneofs.count)
      oneofs.append(.with { $0.name = name })
    }
    message.field = fields
    message.oneofDecl = oneofs
  }

  private mutating func linked(_ written: FieldDescriptor, in scope: String) throws -> FieldDescriptor {
    var field = written
    for text in [field.jsonName, field.defaultValue] { try Limits.check(marksIn: text) }
    if !field.hasLabel { field.label = .optional }
    if !field.hasJsonName { field.jsonName = field.name.camelCased }
    if field.hasExtendee { field.extendee = try message(field.extendee, from: scope) }
    if !field.hasType || field.hasTypeName || [.message, .group, .enum].contains(field.type) {
      field.typeName = try symbols.resolve(field.typeName, from: scope, visible: visible)
      field.type =
        if case .enumeration = symbols[field.typeName] { .enum } else { field.type == .group ? .group : .message }
      guard !written.hasType || written.type == field.type else {
        throw SchemaError("\(field.typeName) is no \(written.type)")
      }
    }
    guard field.hasDefaultValue else { return field }
    let isSymbol =
      if case .enumeration(let values, _, _) = symbols[field.typeName] { values.contains(field.defaultValue) } else {
        false
      }
    guard let value = ProtoLiteral.normalized(default: field.defaultValue, of: field.type),
      field.type != .enum || isSymbol
    else {
      throw SchemaError("the default \(field.defaultValue.prefix(60)) does not fit the type")
    }
    field.defaultValue = value
    return field
  }

  private mutating func message(_ name: String, from scope: String) throws -> String {
    let fullName = try symbols.resolve(name, from: scope, visible: visible)
    guard case .message = symbols[fullName] else { throw SchemaError("\(name) is not a message") }
    return fullName
  }
}
