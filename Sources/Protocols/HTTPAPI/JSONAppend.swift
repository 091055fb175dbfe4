import Broker
import LogFormat
import NIOCore
import ReplicatedState

/// The bodies of `POST /append`. Records are those of ``JSONRecords``.
enum JSONAppend {
  typealias BadBody = RecordMessages.BadBody

  private static let example =
    #"{"partitions": [{"topic": "orders", "partition": 0, "expected_end_offset": 7, "records": [{"value": {"item": "lamp"}}]}]}"#

  /// Unknown and repeated names are errors: with a misspelt `expected_end_offset`, the append would be unconditional.
  static func request(_ body: ByteBuffer, now: Timestamp) throws(BadBody) -> ConditionalAppend {
    var reader = try JSONReader(body, example: example)
    var request = ConditionalAppend()
    try reader.object(at: nil, requiring: ["partitions"]) { reader, name, field throws(BadBody) in
      switch name {
      case "partitions": request.parts = try parts(&reader, field, now: now)
      case "commit": request.commit = try commit(&reader, field)
      default: throw BadBody(description: "\(field) is unknown; send \(example)")
      }
    }
    try reader.end()
    return request
  }

  static func parts(
    _ reader: inout JSONReader, _ path: String, now: Timestamp
  ) throws(BadBody) -> [ConditionalAppend.Part] {
    var parts: [ConditionalAppend.Part] = []
    try reader.list(path) { reader throws(BadBody) in
      parts.append(try part(&reader, "\(path).\(parts.count)", now: now))
    }
    return parts
  }

  private static func part(
    _ reader: inout JSONReader, _ path: String, now: Timestamp
  ) throws(BadBody) -> ConditionalAppend.Part {
    var part = ConditionalAppend.Part(PartitionName(topic: "", index: 0))
    try reader.object(at: path, requiring: ["topic", "partition"]) { reader, name, field throws(BadBody) in
      switch name {
      case "topic": part.partition.topic = try reader.string(field)
      case "partition": part.partition.index = Int(try reader.integer(field) as UInt32)
      case "expected_end_offset": part.expectedEnd = Offset(try reader.integer(field) as UInt64)
      case "records":
        try reader.list(field) { reader throws(BadBody) in
          part.records.append(try JSONRecords.record(&reader, "\(field).\(part.records.count)", now: now))
        }
      default: throw BadBody(description: "\(field) is not one of topic, partition, expected_end_offset, records")
      }
    }
    return part
  }

  private static func commit(_ reader: inout JSONReader, _ path: String) throws(BadBody) -> GroupCommit {
    var commit = GroupCommit(group: "", offsets: [])
    try reader.object(at: path, requiring: ["group", "offsets"]) { reader, name, field throws(BadBody) in
      switch name {
      case "group": commit.group = try reader.string(field)
      case "offsets":
        try reader.list(field) { reader throws(BadBody) in
          commit.offsets.append(try position(&reader, "\(field).\(commit.offsets.count)"))
        }
      default: throw BadBody(description: "\(field) is not one of group, offsets")
      }
    }
    return commit
  }

  private static func position(_ reader: inout JSONReader, _ path: String) throws(BadBody) -> GroupCommit.Position {
    var position = GroupCommit.Position(PartitionName(topic: "", index: 0), offset: 0)
    try reader.object(at: path, requiring: ["topic", "partition", "offset"]) { reader, name, field throws(BadBody) in
      switch name {
      case "topic": position.partition.topic = try reader.string(field)
      case "partition": position.partition.index = Int(try reader.integer(field) as UInt32)
      case "offset": position.offset = try reader.integer(field)
      default: throw BadBody(description: "\(field) is not one of topic, partition, offset")
      }
    }
    return position
  }

  /// The answer to an append that was made, and to one whose conditions do not hold.
  struct Response: Encodable {
    struct Partition: Encodable {
      var topic: String
      var partition: Int
      /// The offset of the first record, present only if records were appended.
      var offset: UInt64?
      /// Only in a refusal.
      var expectedEndOffset: UInt64?
      var endOffset: UInt64

      enum CodingKeys: String, CodingKey {
        case topic
        case partition
        case offset
        case expectedEndOffset = "expected_end_offset"
        case endOffset = "end_offset"
      }
    }

    var error: String?
    var partitions: [Partition]

    /// - Parameter offsets: of the first record of each part.
    init(_ request: ConditionalAppend, at offsets: [Offset]) {
      partitions = zip(request.parts, offsets).map { part, offset in
        Partition(
          topic: part.partition.topic, partition: part.partition.index,
          offset: part.records.isEmpty ? nil : offset.rawValue, endOffset: offset.rawValue + UInt64(part.records.count))
      }
    }

    init(_ refusal: UnexpectedEnds) {
      error = refusal.description
      partitions = refusal.ends.map {
        Partition(
          topic: $0.topic, partition: $0.partition, expectedEndOffset: $0.expected.rawValue,
          endOffset: $0.actual.rawValue)
      }
    }
  }
}

extension JSONReader {
  /// Reads an object that has each name at most once.
  ///
  /// - Parameters:
  ///   - path: nil: the body.
  ///   - member: gets each name and its path, and has to read the value.
  mutating func object(
    at path: String?, requiring required: [String],
    _ member: (inout Self, _ name: String, _ field: String) throws(BadBody) -> Void
  ) throws(BadBody) {
    let prefix = path.map { "\($0)." } ?? ""
    var seen = Set<String>()
    try object(path ?? "the body") { reader, name throws(BadBody) in
      guard seen.insert(name).inserted else { throw BadBody(description: "\(prefix)\(name) is set twice") }
      try member(&reader, name, prefix + name)
    }
    if let missing = required.first(where: { !seen.contains($0) }) {
      throw BadBody(description: "\(prefix)\(missing) is missing")
    }
  }
}
