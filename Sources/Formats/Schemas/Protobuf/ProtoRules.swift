import SwiftProtobuf

/// Checks a linked file for what Google's runtimes refuse to load, or a text cannot say.
struct ProtoRules {
  /// Protobuf keeps these numbers for itself.
  private static let internalNumbers: ClosedRange<Int32> = 19_000...19_999

  let file: FileDescriptor
  let symbols: ProtoSymbols

  private var isProto2: Bool { file.syntax.isEmpty }
  private var isProto3: Bool { file.syntax == "proto3" }

  func check() throws {
    let isEdition = file.syntax == "editions" && ProtoParser.editions.values.contains(file.edition)
    try require(isProto2 || isProto3 || isEdition, "the syntax is not proto2, proto3, or the edition 2023 or 2024")
    try require(isEdition || !file.options.hasFeatures, "only editions have features")
    try require(file.options.features.fieldPresence != .legacyRequired, "a file cannot make all fields required")
    try require(Set(file.dependency).count == file.dependency.count, "a file is imported twice")
    try check(file.declarations, named: file.package.isEmpty ? "" : ".\(file.package)")
  }

  private func check(_ message: MessageDescriptor, named scope: String) throws {
    try within(scope) {
      try checkNumbersAndNames(of: message)
      try checkOneofs(of: message)
      try checkImpliedMessages(of: message, named: scope)
    }
    for field in message.field + message.extension { try within("\(scope).\(field.name)") { try check(field) } }
    for enumeration in message.enumType {
      let name = "\(scope).\(enumeration.name)"
      try within(name) { try check(enumeration, named: name) }
    }
    for nested in message.nestedType { try check(nested, named: "\(scope).\(nested.name)") }
  }

  private func checkNumbersAndNames(of message: MessageDescriptor) throws {
    let spans = message.reservedNumbers + message.extensionNumbers
    let taken = ProtoRanges(spans)
    try require(taken.areDisjoint && spans.allSatisfy { $0.first > 0 }, "ranges must be above 0, and must not overlap")
    try require(
      spans.allSatisfy { $0.last <= ProtoField.numbers.upperBound },
      "a range ends above \(ProtoField.numbers.upperBound)")
    try require(!isProto3 || message.extensionRange.isEmpty, "proto3 has no ranges of extensions")
    try require(!message.options.messageSetWireFormat, "message_set_wire_format is not supported")
    try require(
      message.extension.allSatisfy { $0.hasExtendee && !$0.hasOneofIndex },
      "an extension needs an extendee, and no oneof")
    let reserved = try reservedNames(message.reservedName)
    let format = [message.options.features, file.options.features].first(where: \.hasJsonFormat)?.jsonFormat
    let allowsConflicts = isProto2 || format == .legacyBestEffort || message.options.deprecatedLegacyJsonFieldConflicts
    var jsonNames: Set<String> = []
    for field in message.field {
      try require(!field.hasExtendee, "\(field.name) is no extension, and has an extendee")
      try require(!taken.contains(field.number), "the number \(field.number) of \(field.name) is reserved")
      try require(!reserved.contains(field.name), "the name \(field.name) is reserved")
      try require(
        allowsConflicts || jsonNames.insert(field.jsonName).inserted, "two fields have the JSON name \(field.jsonName)")
    }
  }

  private func checkOneofs(of message: MessageDescriptor) throws {
    let fields = message.field
    let members = Dictionary(grouping: fields.indices.filter { fields[$0].hasOneofIndex }) {
      Int(fields[$0].oneofIndex)
    }
    var hasSeenSynthetic = false
    for (index, oneof) in message.oneofDecl.enumerated() {
      guard let places = members[index] else { throw SchemaError("the oneof \(oneof.name) is empty") }
      try require(
        places.last == places[0] + places.count - 1, "the fields of the oneof \(oneof.name) are not consecutive")
      try require(
        places.allSatisfy { fields[$0].label == .optional }, "the oneof \(oneof.name) has a repeated or required field")
      let isSynthetic = places.contains { fields[$0].proto3Optional }
      try require(
        isSynthetic ? places.count == 1 : !hasSeenSynthetic, "an optional field needs its own oneof, after all others")
      hasSeenSynthetic = isSynthetic
    }
  }

  /// The message of a map or a group belongs to the one field beside it that has its name.
  private func checkImpliedMessages(of message: MessageDescriptor, named scope: String) throws {
    var entries: Set<String> = []
    for field in message.field + message.extension {
      if field.type == .group {
        let name = field.typeName.trimmingPrefix("\(scope).")
        try require(isProto2, "only proto2 has groups")
        try require(
          name.lowercased() == field.name && name.first?.isUppercase == true,
          "the group \(field.name) needs its name with a capital")
      }
      guard case .message(true, _) = symbols[field.typeName] else { continue }
      let name = MessageDescriptor.entryName(ofMap: field.name)
      let isOwner = field.typeName == "\(scope).\(name)" && entries.insert(name).inserted
      try require(
        isOwner && field.label == .repeated && !field.hasExtendee,
        "\(field.name) uses a map's entry, and is not that map")
    }
    for entry in message.nestedType where entry.options.mapEntry {
      let isBare =
        entry.nestedType.isEmpty && entry.enumType.isEmpty && entry.extension.isEmpty && entry.extensionRange.isEmpty
      try require(entries.contains(entry.name) && isBare, "\(entry.name) is not the entry of a map")
      try require(
        entry.hasFieldsOfEntry && ![.float, .double, .bytes].contains(entry.field[0].type),
        "\(entry.name) needs a value, and a key that is an integer, a bool or a string")
      if case .enumeration(_, _, false) = symbols[entry.field[1].typeName] {
        throw SchemaError("the enum of \(entry.name) must begin with 0")
      }
    }
  }

  private func check(_ field: FieldDescriptor) throws {
    try require(
      !Self.internalNumbers.contains(field.number), "the number \(field.number) is reserved for Protobuf itself")
    try require(
      field.label != .required || isProto2 && !field.hasExtendee, "only a message's own field in proto2 can be required"
    )
    try require(!field.proto3Optional || isProto3 && field.label == .optional, "proto3_optional does not apply")
    try require(
      !field.hasDefaultValue || !isProto3 && field.label != .repeated,
      "a repeated field or one of proto3 has no default")
    try require(!field.options.hasFeatures || !isProto2 && !isProto3, "only editions have features")
    let isPackable = field.label == .repeated && ![.string, .bytes, .message, .group].contains(field.type)
    try require(!field.options.packed || isPackable, "only repeated numbers can be packed")
    try checkPresence(of: field)
    guard case .message(_, let extensions) = symbols[field.extendee] else { return }
    try require(
      extensions.contains(field.number), "\(field.extendee) does not leave the number \(field.number) for extensions")
    try require(!isProto3 || field.extendee.hasPrefix(".google.protobuf."), "proto3 extends only options")
  }

  /// A field without presence stands for zero when it is absent.
  private func checkPresence(of field: FieldDescriptor) throws {
    let presence = [field.options.features, file.options.features].first(where: \.hasFieldPresence)?.fieldPresence
    let isImplicit = presence == .implicit && field.label != .repeated && !field.hasOneofIndex && !field.hasExtendee
    try require(!isImplicit || !field.hasDefaultValue, "a field with implicit presence has no default")
    if isProto3 || isImplicit, case .enumeration(_, true, _) = symbols[field.typeName] {
      throw SchemaError("proto3 and fields with implicit presence cannot use the closed enum \(field.typeName)")
    }
  }

  private func check(_ enumeration: EnumDescriptor, named name: String) throws {
    guard let first = enumeration.value.first else { throw SchemaError("an enum needs a value") }
    if case .enumeration(_, false, _) = symbols[name] { try require(first.number == 0, "the first value must be 0") }
    let hasAlias = Set(enumeration.value.map(\.number)).count < enumeration.value.count
    try require(
      !hasAlias || enumeration.options.allowAlias, "two values have one number, which needs the option allow_alias")
    let taken = ProtoRanges(enumeration.reservedNumbers)
    try require(taken.areDisjoint, "ranges must not overlap")
    let reserved = try reservedNames(enumeration.reservedName)
    for value in enumeration.value {
      try require(
        !taken.contains(value.number) && !reserved.contains(value.name),
        "the name or number of \(value.name) is reserved")
    }
  }

  private func reservedNames(_ names: [String]) throws -> Set<String> {
    for name in names { try Limits.check(marksIn: name) }
    let unique = Set(names)
    try require(unique.count == names.count, "a name is reserved twice")
    return unique
  }

  private func require(_ condition: Bool, _ problem: @autoclosure () -> String) throws {
    if !condition { throw SchemaError(problem()) }
  }
}
