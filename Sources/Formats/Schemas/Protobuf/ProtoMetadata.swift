/// Converts the options of confluent/meta.proto between text and bytes. Connectors keep logical types and tags in them.
enum ProtoMetadata {
  /// Each kind of options is extended under this number.
  private static let number: UInt64 = 1088
  /// The fields of `Meta` and of the messages in it, numbered from 1. Those that are no key here are strings.
  private static let fields = [
    "": ["doc", "params", "tags", "rules"], "params": ["key", "value"], "rules": ["name", "doc", "expr", "sql"],
  ]

  /// - Returns: nil if the value has a member that is not known here.
  static func field(for value: ProtoOption.Value) -> [UInt8]? { encoded(value, name: "", number: number) }

  /// Splits the unknown fields of some options into the metadata and the rest.
  static func split(_ bytes: [UInt8]) -> (metadata: ProtoOption.Value?, others: [UInt8]) {
    var reader = ByteReader(bytes[...])
    var content: [UInt8] = []
    var others: [UInt8] = []
    do {
      while !reader.rest.isEmpty {
        let start = reader.rest
        let tag = try reader.varint()
        switch WireType(rawValue: tag & 7) {
        case .counted where tag >> 3 == number:
          content += try reader.take(reader.varint())
          continue
        case .counted: _ = try reader.take(reader.varint())
        case .varint: _ = try reader.varint()
        case .fixed32: _ = try reader.littleEndian(UInt32.self)
        case .fixed64: _ = try reader.littleEndian(UInt64.self)
        default: break
        }
        others += start.dropLast(reader.rest.count)
      }
      return (content.isEmpty ? nil : try decoded(content[...], name: ""), others)
    } catch {
      // Someone else's option has the same number.
      return (nil, bytes)
    }
  }

  private static func encoded(_ value: ProtoOption.Value, name: String, number: UInt64) -> [UInt8]? {
    var content: [UInt8] = []
    switch (value, fields[name]) {
    case (.bytes(let bytes), nil): content = bytes
    case (.message(let members), let names?):
      for member in members {
        guard let index = names.firstIndex(of: member.name) else { return nil }
        for element in member.value.elements {
          guard let field = encoded(element, name: member.name, number: UInt64(index + 1)) else { return nil }
          content += field
        }
      }
    default: return nil
    }
    var head: [UInt8] = []
    head.append(varint: number << 3 | WireType.counted.rawValue)
    head.append(varint: UInt64(content.count))
    return head + content
  }

  private static func decoded(_ bytes: ArraySlice<UInt8>, name: String) throws -> ProtoOption.Value {
    guard let names = fields[name] else { return .bytes(Array(bytes)) }
    var values = [[ProtoOption.Value]](repeating: [], count: names.count)
    var reader = ByteReader(bytes)
    while !reader.rest.isEmpty {
      let tag = try reader.varint()
      let index = Int(tag >> 3) - 1
      guard tag & 7 == WireType.counted.rawValue, names.indices.contains(index) else {
        throw SchemaError("\(tag) is not a tag of metadata")
      }
      values[index].append(try decoded(reader.take(reader.varint()), name: names[index]))
    }
    return .message(
      zip(names, values).filter { !$1.isEmpty }.map { member, found in
        let isRepeated = name.isEmpty && member != "doc"
        return ProtoOption(name: member, value: isRepeated ? .list(found) : found[found.count - 1])
      })
  }
}
