import SwiftProtobuf

/// Checks that bytes are a message of a schema, in one pass. Unknown fields pass if they are well formed, as in every runtime.
final class ProtoChecker: Sendable {
  /// A field without references to count. Its numbers are narrow, because a leader may keep millions.
  private struct Field {
    let number: UInt32
    let message: Int32?
    /// The place among the required fields of its message.
    let requiredIndex: Int32?
    let wireType: WireType
    let isPackable: Bool
    let verifiesUTF8: Bool
  }

  private struct Message {
    /// The name is nil for the entry of a map, which no frame may name.
    let name: String?
    let fields: Range<Int>
    let requiredCount: Int
    /// The indexes are into `nested`.
    let nested: Range<Int>
  }

  /// A message of any file.
  private struct Target: Hashable {
    let file: ObjectIdentifier
    let message: Int
  }

  /// The required fields that a message has shown. Only more than 64 need an allocation.
  private struct Presence {
    private var first: UInt64 = 0
    private var others: Set<Int>?

    var count: Int { first.nonzeroBitCount + (others?.count ?? 0) }

    func contains(_ index: Int) -> Bool { first >> index & 1 == 1 || others?.contains(index) == true }

    mutating func insert(_ index: Int) {
      if index < UInt64.bitWidth { first |= 1 << index } else if others?.insert(index) == nil { others = [index] }
    }
  }

  private static let builtIns = Result { ProtoChecker(try ProtoSchema(files: [FileDescriptor()])) }

  /// The fields of each message are together, in the order of their numbers.
  private let fields: [Field]
  private let names: [String]
  private let messages: [Message]
  /// The messages within each message, after the outermost ones of the file.
  private let nested: [Int]
  private let outermost: Range<Int>
  /// The messages that the schema declares, for those that import it. An enum has nil.
  private let types: [String: Int?]
  /// The indexes of these messages follow those of `messages`.
  private let imported: [(file: ProtoChecker, message: Int)]
  /// The fields that this file adds to the messages of others.
  private let extensions: [Target: Range<Int>]
  /// The imports that have such fields.
  private let extenders: [ProtoChecker]

  /// - Parameter imports: the first that declares a name counts.
  convenience init(_ text: String, imports: [ProtoChecker]) throws {
    var file = try ProtoFile.read(text, isStrict: false).file
    file.messageType = file.messageType.map(\.inOrderOfFrames)
    let imports = try imports + [Self.builtIns.get()]
    let schema = try ProtoSchema(files: [file], addsBuiltIns: false) { name in
      Self.find(name, in: imports).map { $0.message == nil ? .enumeration : .message }
    }
    self.init(schema, imports: imports)
  }

  init(_ schema: ProtoSchema, imports: [ProtoChecker] = []) {
    var fields: [Field] = []
    var names: [String] = []
    var messages: [Message] = []
    var nested = schema.outermost[0]
    var types: [String: Int?] = schema.enumsByName.filter { $0.value < schema.declaredCount.enums }.mapValues { _ in nil
    }
    var imported: [(file: ProtoChecker, message: Int)] = []
    var extensions: [Target: Range<Int>] = [:]
    let fieldCount = schema.messages.reduce(0) { $0 + $1.fields.count }
    fields.reserveCapacity(fieldCount)
    names.reserveCapacity(fieldCount)
    messages.reserveCapacity(schema.declaredCount.messages)
    outermost = nested.indices
    for (index, message) in schema.messages.enumerated() {
      let start = fields.count
      var required: Int32 = 0
      for field in message.fields.sorted(by: { $0.number < $1.number }) {
        fields.append(
          Field(
            number: UInt32(field.number), message: field.isMessage ? Int32(field.target) : nil,
            requiredIndex: field.isRequired ? required : nil, wireType: field.wireType, isPackable: field.isPackable,
            verifiesUTF8: field.verifiesUTF8))
        names.append(field.name)
        if field.isRequired { required += 1 }
      }
      if index < schema.declaredCount.messages {
        types[message.name] = index
        messages.append(
          Message(
            name: message.isMapEntry ? nil : message.name, fields: start..<fields.count, requiredCount: Int(required),
            nested: nested.count..<nested.count + message.nested.count))
        nested += message.nested
      } else if case (let file, let target?)? = Self.find(message.name, in: imports) {
        imported.append((file, target))
        if start < fields.count {
          extensions[Target(file: ObjectIdentifier(file), message: target)] = start..<fields.count
        }
      } else {
        preconditionFailure("no import declares \(message.name)")
      }
    }
    self.fields = fields
    self.names = names
    self.messages = messages
    self.nested = nested
    self.types = types
    self.imported = imported
    self.extensions = extensions
    extenders = imports.filter { !$0.extensions.isEmpty }
  }

  var heapBytes: Int {
    fields.heapBytes + names.heapBytesWithTexts + messages.heapBytes + nested.heapBytes + types.heapBytesWithKeys
      + imported.heapBytes + extensions.heapBytes + extenders.heapBytes
  }

  /// The message that the indexes in Confluent's framing lead to.
  func message(at path: [Int]) throws -> (index: Int, name: String) {
    var candidates = outermost
    var found = (index: 0, name: "")
    for step in path {
      guard step >= 0, step < candidates.count, case let index = nested[candidates.lowerBound + step],
        let name = messages[index].name
      else { throw SchemaError("the schema has no message at the indexes \(path)") }
      found = (index, name)
      candidates = messages[index].nested
    }
    return found
  }

  func check(_ bytes: UnsafeRawBufferPointer, message: Int) throws {
    var cursor = ByteCursor(bytes)
    try skipFields(of: message, group: nil, &cursor, extensions.isEmpty ? extenders : extenders + [self], depth: 0)
  }

  private static func find(_ name: String, in imports: [ProtoChecker]) -> (file: ProtoChecker, message: Int?)? {
    for file in imports {
      if let message = file.types[name] { return (file, message) }
    }
    return nil
  }

  /// - Parameters:
  ///   - message: nil for a group that the schema lacks.
  ///   - extenders: those of the record's own schema, which an import does not know.
  private func skipFields(
    of message: Int?, group: UInt64?, _ cursor: inout ByteCursor, _ extenders: [ProtoChecker], depth: Int
  ) throws {
    if let message, message >= messages.count {
      let (file, index) = imported[message - messages.count]
      return try file.skipFields(of: index, group: group, &cursor, extenders, depth: depth)
    }
    try Limits.check(depth: depth)
    let known = message.map { messages[$0].fields } ?? 0..<0
    var presence = Presence()
    while group != nil || cursor.remaining > 0 {
      let tag = try cursor.varint()
      let number = tag >> 3
      guard ProtoField.numbers.contains(number), let wireType = WireType(rawValue: tag & 7) else {
        throw SchemaError("\(tag) is not the tag of a field")
      }
      if wireType == .endGroup, number == group { break }
      if let index = index(of: number, among: known) {
        try within(".\(names[index])") { try skip(fields[index], as: wireType, &cursor, extenders, depth: depth) }
        if let required = fields[index].requiredIndex { presence.insert(Int(required)) }
      } else if let message, let (file, index) = findExtension(number, of: message, among: extenders) {
        try within(".\(file.names[index])") {
          try file.skip(file.fields[index], as: wireType, &cursor, extenders, depth: depth)
        }
      } else {
        try within(".\(number)") { try skip(wireType, number: number, &cursor, depth: depth) }
      }
    }
    guard let message, presence.count < messages[message].requiredCount else { return }
    for index in known where fields[index].requiredIndex.map({ presence.contains(Int($0)) }) == false {
      throw SchemaError("the required field '\(names[index])' is missing")
    }
  }

  private func findExtension(_ number: UInt64, of message: Int, among extenders: [ProtoChecker]) -> (ProtoChecker, Int)?
  {
    for file in extenders {
      let added = file.extensions[Target(file: ObjectIdentifier(self), message: message)] ?? 0..<0
      if let index = file.index(of: number, among: added) { return (file, index) }
    }
    return nil
  }

  private func index(of number: UInt64, among range: Range<Int>) -> Int? {
    var low = range.lowerBound
    var high = min(range.upperBound, low + Int(number))
    // Most fields are numbered from 1 without gaps, and are found at the first try.
    var guess = high - 1
    while low < high {
      if fields[guess].number == number { return guess }
      if fields[guess].number < number { low = guess + 1 } else { high = guess }
      guess = (low + high) / 2
    }
    return nil
  }

  private func skip(
    _ field: Field, as wireType: WireType, _ cursor: inout ByteCursor, _ extenders: [ProtoChecker], depth: Int
  ) throws {
    let number = UInt64(field.number)
    if wireType != field.wireType {
      guard wireType == .counted, field.isPackable else {
        throw SchemaError("expected the wire type \(field.wireType), found \(wireType)")
      }
      var packed = ByteCursor(try cursor.take(Int(clamping: cursor.varint())))
      while packed.remaining > 0 { try skip(field.wireType, number: number, &packed, depth: depth) }
    } else if wireType == .startGroup {
      try skipFields(of: field.message.map(Int.init), group: number, &cursor, extenders, depth: depth + 1)
    } else if let message = field.message {
      var inner = ByteCursor(try cursor.take(Int(clamping: cursor.varint())))
      try skipFields(of: Int(message), group: nil, &inner, extenders, depth: depth + 1)
    } else if field.verifiesUTF8 {
      try cursor.takeText(Int(clamping: cursor.varint()))
    } else {
      try skip(wireType, number: number, &cursor, depth: depth)
    }
  }

  private func skip(_ wireType: WireType, number: UInt64, _ cursor: inout ByteCursor, depth: Int) throws {
    switch wireType {
    case .varint: _ = try cursor.varint()
    case .fixed32: try cursor.take(MemoryLayout<UInt32>.size)
    case .fixed64: try cursor.take(MemoryLayout<UInt64>.size)
    case .counted: try cursor.take(Int(clamping: cursor.varint()))
    case .startGroup: try skipFields(of: nil, group: number, &cursor, [], depth: depth + 1)
    case .endGroup: throw SchemaError("the group ends without a start")
    }
  }
}
