import KafkaProtocol
package import NIOCore

/// The messages that Kafka's consumers exchange through their coordinator: subscriptions and assignments.
///
/// Later versions only add fields at the end. So version 0 is written, which every client reads.
package enum ConsumerProtocol {
  /// The protocol type of a group of consumers.
  package static let type = "consumer"

  /// Indices of partitions, by topic.
  package typealias Assignment = [String: [Int]]

  package static func subscription(to topics: Set<String>) -> ByteBuffer { encode(topics.sorted().map { Text($0) }) }

  /// nil: the bytes are no subscription. A member wrote them, and the coordinator does not check them.
  package static func topics(inSubscription bytes: ByteBuffer?) -> Set<String>? {
    bytes.flatMap { decode(Text.self, from: $0) }.map { Set($0.map(\.value)) }
  }

  /// The partitions that a member says it reads. Empty before version 1, whose members give up all before they join.
  static func ownedPartitions(inSubscription bytes: ByteBuffer?) -> Assignment {
    var (reader, version, topics) = (
      FieldReader(bytes ?? ByteBuffer(), version: 0, isFlexible: false), Int16(0), [Text]()
    )
    var (userData, owned) = (RecordBytes(), [TopicPartitions<Number<Int32>>]())
    do {
      try reader.code(&version)
      try reader.code(&topics)
      try reader.code(&userData)
      if version >= 1 { try reader.code(&owned) }
    } catch { return [:] }
    return assignment(of: owned)
  }

  static func hasUserData(inAssignment bytes: ByteBuffer) -> Bool {
    var (reader, version) = (FieldReader(bytes, version: 0, isFlexible: false), Int16(0))
    var (partitions, userData) = ([TopicPartitions<Number<Int32>>](), RecordBytes())
    do {
      try reader.code(&version)
      try reader.code(&partitions)
      try reader.code(&userData)
    } catch { return false }
    return userData.byteCount > 0
  }

  package static func bytes(of assignment: Assignment) -> ByteBuffer {
    encode(
      assignment.sorted { $0.key < $1.key }.map { name, indices in
        TopicPartitions(name: name, partitions: indices.map { Number(Int32($0)) })
      })
  }

  /// Each topic's partitions ascend, and none is negative. Empty if the bytes are no assignment.
  package static func assignment(in bytes: ByteBuffer) -> Assignment {
    assignment(of: decode(TopicPartitions<Number<Int32>>.self, from: bytes) ?? [])
  }

  private static func assignment(of topics: [TopicPartitions<Number<Int32>>]) -> Assignment {
    var partitions: [String: Set<Int>] = [:]
    for topic in topics {
      partitions[topic.name, default: []].formUnion(topic.partitions.map { Int($0.value) }.filter { $0 >= 0 })
    }
    return partitions.mapValues { $0.sorted() }
  }

  /// Both messages are a version, a list, and bytes for the assignor's own use.
  private static func encode(_ list: [some Fields]) -> ByteBuffer {
    var (writer, version, list, userData) = (FieldWriter(version: 0, isFlexible: false), Int16(0), list, ByteBuffer())
    do throws(MalformedFields) {
      writer.code(&version)
      try writer.code(&list)
      try writer.code(&userData)
    } catch { preconditionFailure("writing a consumer's message cannot fail: \(error)") }
    return writer.finish().joined()
  }

  private static func decode<Element: Fields>(_: Element.Type, from bytes: ByteBuffer) -> [Element]? {
    var (reader, version, list) = (FieldReader(bytes, version: 0, isFlexible: false), Int16(0), [Element]())
    do {
      try reader.code(&version)
      try reader.code(&list)
    } catch { return nil }
    return list
  }
}
