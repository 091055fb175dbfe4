import SwiftProtobuf

/// Applies the rules for updating a message in Protobuf's language guide. Consumers find a message by its full name, so that counts too.
struct ProtoComparison {
  private let reader: ProtoSchema
  private let writer: ProtoSchema
  private var found = Incompatibilities()
  private var steps = Steps.comparing
  /// Messages wait here, because a chain of them can be longer than any stack.
  private var pending: [(reader: Int, writer: Int)] = []
  private var seen: Set<[Int]> = []

  static func incompatibilities(of reader: ProtoFile, reading writer: ProtoFile) throws -> [String] {
    var comparison = ProtoComparison(reader: reader.schema, writer: writer.schema)
    if reader.descriptor.package == writer.descriptor.package {
      try comparison.compareMessages()
    } else {
      comparison.found.add(
        "the reader's package is '\(reader.descriptor.package)', and the writer's '\(writer.descriptor.package)'")
    }
    return comparison.found.messages
  }

  private mutating func compareMessages() throws {
    let ownMessages = writer.ownMessages
    for index in ownMessages where !writer.messages[index].isMapEntry {
      let name = writer.messages[index].name
      if let own = reader.messagesByName[name] {
        enqueue(own, index)
      } else {
        found.add("the reader lacks this message", at: name)
      }
      while let pair = pending.popLast() {
        try compare(
          reader.messages[pair.reader], writer.messages[pair.writer], namesCount: ownMessages.contains(pair.writer))
      }
    }
  }

  private mutating func enqueue(_ read: Int, _ written: Int) {
    if seen.insert([read, written]).inserted { pending.append((read, written)) }
  }

  /// - Parameter namesCount: false within an import. No record names its types, and its own subject has judged them.
  private mutating func compare(_ read: ProtoMessage, _ written: ProtoMessage, namesCount: Bool) throws {
    try steps.spend(read.fields.count + written.fields.count)
    // For each of the reader's oneofs, this has the first of its fields that the writer knows.
    var firstMembers: [Int32: ProtoField] = [:]
    var keptOneofs: Set<Int32> = []
    for field in read.fields {
      var place: String { "\(read.name).\(field.name)" }
      let other = written.fieldsByNumber[field.number].map { written.fields[$0] }
      if field.isRequired, other?.isRequired != true {
        found.add("the reader requires this field, and the writer does not", at: place)
      }
      guard let other else { continue }
      if let problem = compare(field, other, namesCount: namesCount) { found.add(problem, at: place) }
      guard let oneof = field.oneof else { continue }
      if let kept = other.oneof { keptOneofs.insert(kept) }
      if let first = firstMembers[oneof] {
        guard first.oneof == nil || first.oneof != other.oneof else { continue }
        found.add("the writer may set both this field and \(first.name), and the reader's oneof keeps one", at: place)
      } else {
        firstMembers[oneof] = other
      }
    }
    for field in written.fields where read.fieldsByNumber[field.number] == nil {
      if field.isRequired { found.add("the reader lacks this required field", at: "\(written.name).\(field.name)") }
      if let oneof = field.oneof, keptOneofs.contains(oneof) {
        found.add(
          "the reader's oneof lacks this field, and would seem not to be set", at: "\(written.name).\(field.name)")
      }
    }
  }

  private mutating func compare(_ read: ProtoField, _ written: ProtoField, namesCount: Bool) -> String? {
    guard Self.family(of: read.type) == Self.family(of: written.type) else {
      return "the reader's \(read.type) cannot read the writer's \(written.type)"
    }
    if written.isPackable, !read.isRepeated { return "the writer repeats this number, and the reader does not" }
    guard read.isMessage else { return nil }
    let own = reader.messages[read.target].name
    let other = writer.messages[written.target].name
    // A built-in type has a meaning beyond its encoding: a Timestamp is no Duration.
    var mayRename: Bool { !namesCount && !BuiltInProtos.has(type: own) && !BuiltInProtos.has(type: other) }
    // The name of a map's entry follows that of its field, which may change.
    guard own == other || mayRename || read.isMap || written.isMap else {
      return "the reader's type is \(own), and the writer's \(other)"
    }
    enqueue(read.target, written.target)
    return nil
  }

  /// Types of one family have the same encoding.
  private static func family(of type: FieldDescriptor.TypeEnum) -> FieldDescriptor.TypeEnum {
    switch type {
    case .int32, .uint32, .uint64, .bool, .enum: .int64
    case .sint32: .sint64
    case .sfixed32: .fixed32
    case .sfixed64: .fixed64
    case .string: .bytes
    default: type
    }
  }
}
