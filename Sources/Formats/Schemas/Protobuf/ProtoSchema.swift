import SwiftProtobuf

/// The messages and enums of a file and of its imports.
struct ProtoSchema: Sendable {
  enum Kind { case message, enumeration }

  private struct UnlinkedField {
    let descriptor: FieldDescriptor
    let scope: String
    let file: Int
  }

  private(set) var messages: [ProtoMessage] = []
  private(set) var enums: [ProtoEnum] = []
  private(set) var messagesByName: [String: Int] = [:]
  private(set) var enumsByName: [String: Int] = [:]
  /// The outermost messages of each file; the schema's own file is the first.
  private(set) var outermost: [[Int]] = []
  /// Any further message or enum only stands for one outside the files. The fields of such a message are extensions.
  private(set) var declaredCount = (messages: 0, enums: 0)
  private let kindOfImport: @Sendable (String) -> Kind?

  /// The messages of the schema's own file come before those of its imports.
  var ownMessages: Range<Int> { 0..<(outermost.dropFirst().joined().first ?? messages.count) }

  /// - Parameters:
  ///   - given: the schema's own file is the last, as in protoc's descriptor sets.
  ///   - kindOfImport: tells the full names that are declared outside the files.
  init(
    files given: [FileDescriptor], addsBuiltIns: Bool = true,
    kindOfImport: @escaping @Sendable (String) -> Kind? = { _ in nil }
  ) throws {
    self.kindOfImport = kindOfImport
    let files = try given.reversed() + (addsBuiltIns ? BuiltInProtos.files.get() : [])
    var unlinked: [UnlinkedField] = []
    for (index, file) in files.enumerated() {
      let declared = try declare(contentsOf: file.declarations, scope: file.package, file: index, unlinked: &unlinked)
      outermost.append(declared)
    }
    declaredCount = (messages.count, enums.count)
    for field in unlinked { try link(field.descriptor, scope: field.scope, file: files[field.file]) }
    for message in messages where message.isMapEntry {
      guard message.fields.map(\.number) == [1, 2], !message.fields[0].isMessage,
        !message.fields.contains(where: { $0.isRepeated || $0.oneof != nil })
      else { throw SchemaError("the map entry \(message.name) needs one scalar key and one value") }
    }
  }

  /// The message that the indexes in Confluent's framing lead to.
  func message(at path: [Int]) throws -> Int {
    var candidates = outermost[0]
    var found = 0
    for index in path {
      guard candidates.indices.contains(index), !messages[candidates[index]].isMapEntry else {
        throw SchemaError("the schema has no message at the indexes \(path)")
      }
      found = candidates[index]
      candidates = messages[found].nested
    }
    return found
  }

  /// The indexes of a message within the file that declares it.
  func path(to message: Int) -> (indexes: [Int], isImported: Bool) {
    func search(_ candidates: [Int]) -> [Int]? {
      for (index, candidate) in candidates.enumerated() {
        if let rest = candidate == message ? [] : search(messages[candidate].nested) { return [index] + rest }
      }
      return nil
    }
    for (file, candidates) in outermost.enumerated() {
      if let indexes = search(candidates) { return (indexes, file > 0) }
    }
    preconditionFailure("no file declares \(messages[message].name)")
  }

  /// Takes a full name, or its end. The schema's own file goes before its imports.
  func message(named name: String) throws -> Int {
    if let index = messagesByName[String(name.trimmingPrefix("."))] { return index }
    let all = messages.indices.filter { messages[$0].name.hasSuffix(".\(name)") }
    let own = all.filter(ownMessages.contains)
    if all.count == 1 || own.count == 1 { return all[0] }
    let names = (all.isEmpty ? outermost[0] : all).map { messages[$0].name }.joined(separator: ", ")
    throw SchemaError("the schema has \(all.isEmpty ? "no" : "more than one") message '\(name)'; choose from \(names)")
  }

  /// The first declaration of a name counts, so a file's own copy of a built-in type goes before ours.
  private mutating func declare(
    contentsOf parent: MessageDescriptor, scope: String, file: Int, unlinked: inout [UnlinkedField]
  ) throws -> [Int] {
    unlinked += (parent.field + parent.extension).map { UnlinkedField(descriptor: $0, scope: scope, file: file) }
    for descriptor in parent.enumType {
      let name = try Limits.fullName(descriptor.name, in: scope)
      guard enumsByName[name] == nil else { continue }
      enumsByName[name] = enums.count
      enums.append(
        ProtoEnum(
          isNullValue: name == "google.protobuf.NullValue", first: descriptor.value.first?.number ?? 0,
          names: Dictionary(descriptor.value.map { ($0.number, $0.name) }) { first, _ in first },
          numbers: Dictionary(descriptor.value.map { ($0.name, $0.number) }) { first, _ in first }))
    }
    var declared: [Int] = []
    for descriptor in parent.nestedType {
      let name = try Limits.fullName(descriptor.name, in: scope)
      guard messagesByName[name] == nil else {
        if file == 0 { throw SchemaError("the message \(name) is defined twice") }
        continue
      }
      let index = messages.count
      let isMapEntry = descriptor.options.mapEntry
      messagesByName[name] = index
      messages.append(
        ProtoMessage(name: name, isMapEntry: isMapEntry, wellKnown: isMapEntry ? nil : WellKnownType(name)))
      let nested = try declare(contentsOf: descriptor, scope: name, file: file, unlinked: &unlinked)
      messages[index].nested = nested
      declared.append(index)
    }
    return declared
  }

  private mutating func link(_ descriptor: FieldDescriptor, scope: String, file: FileDescriptor) throws {
    let fullName = try Limits.fullName(descriptor.name, in: scope)
    // Most extensions declare options, and extend messages that no record holds.
    guard let ownerName = descriptor.hasExtendee ? try resolve(descriptor.extendee, from: scope) : scope,
      let owner = messagesByName[ownerName]
    else { return }
    var field = ProtoField(
      name: descriptor.hasExtendee ? "[\(fullName)]" : descriptor.name, number: UInt64(clamping: descriptor.number),
      type: descriptor.type)
    field.isRepeated = descriptor.label == .repeated
    if descriptor.hasOneofIndex, !descriptor.proto3Optional { field.oneof = descriptor.oneofIndex }
    if !descriptor.typeName.isEmpty || field.isMessage || field.type == .enum {
      guard let name = try resolve(descriptor.typeName, from: scope),
        let target = messagesByName[name] ?? enumsByName[name]
      else { throw SchemaError("\(fullName): the type '\(descriptor.typeName)' is not defined") }
      field.target = target
      field.type = messagesByName[name] == nil ? .enum : field.type == .group ? .group : .message
      field.isMap = field.isMessage && field.isRepeated && messages[target].isMapEntry
    }
    let validation = [descriptor.options.features, file.options.features].first(where: \.hasUtf8Validation)
    field.verifiesUTF8 =
      field.type == .string
      && (file.syntax == "proto3" || file.syntax == "editions" && validation?.utf8Validation ?? .verify == .verify)
    if !messages[owner].isMapEntry { field.applyFeatures(of: descriptor, in: file) }
    let index = messages[owner].fields.count
    guard ProtoField.numbers.contains(field.number),
      messages[owner].fieldsByNumber.updateValue(index, forKey: field.number) == nil
    else { throw SchemaError("\(fullName): the number \(descriptor.number) is out of range or used twice") }
    if let other = messages[owner].fieldsByName.updateValue(index, forKey: field.name),
      messages[owner].fields[other].name == field.name
    {
      throw SchemaError("the field \(fullName) is defined twice")
    }
    let jsonName = descriptor.hasJsonName ? descriptor.jsonName : field.name.camelCased
    if messages[owner].fieldsByName[jsonName] == nil { messages[owner].fieldsByName[jsonName] = index }
    messages[owner].fields.append(field)
  }

  /// Looks for a type from the innermost scope outwards.
  private mutating func resolve(_ name: String, from innermost: String) throws -> String? {
    var scope = name.hasPrefix(".") ? "" : innermost
    while true {
      let candidate = try Limits.fullName(String(name.trimmingPrefix(".")), in: scope)
      if messagesByName[candidate] != nil || enumsByName[candidate] != nil || adopt(candidate) { return candidate }
      if scope.isEmpty { return nil }
      scope = String(scope[..<(scope.lastIndex(of: ".") ?? scope.startIndex)])
    }
  }

  /// Returns false if no import declares the name.
  private mutating func adopt(_ name: String) -> Bool {
    switch kindOfImport(name) {
    case .message?:
      messagesByName[name] = messages.count
      messages.append(ProtoMessage(name: name, isMapEntry: false))
    case .enumeration?:
      enumsByName[name] = enums.count
      enums.append(ProtoEnum(isNullValue: false, first: 0, names: [:], numbers: [:]))
    case nil: return false
    }
    return true
  }
}

extension ProtoField {
  /// Sets all that differs between proto2, proto3 and editions.
  fileprivate mutating func applyFeatures(of descriptor: FieldDescriptor, in file: FileDescriptor) {
    let features = [descriptor.options.features, file.options.features]
    let presence = features.first(where: \.hasFieldPresence)?.fieldPresence
    let isImplicit = file.syntax == "proto3" ? !descriptor.proto3Optional : presence == .implicit
    hasPresence = !isImplicit || isMessage || oneof != nil || descriptor.hasExtendee
    isRequired = descriptor.label == .required || presence == .legacyRequired
    let isExpanded = features.first(where: \.hasRepeatedFieldEncoding)?.repeatedFieldEncoding == .expanded
    let packsByDefault = ["proto3", "editions"].contains(file.syntax) && !isExpanded
    isPacked = isPackable && (descriptor.options.hasPacked ? descriptor.options.packed : packsByDefault)
    if isMessage, !isMap, features.first(where: \.hasMessageEncoding)?.messageEncoding == .delimited { type = .group }
  }
}
