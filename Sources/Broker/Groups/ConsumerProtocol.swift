import KafkaProtocol
import NIOCore

/// What Kafka's consumers tell each other through their coordinator: subscriptions and assignments.
///
/// Later versions only add fields at the end. So every version is read as version 0, and every client reads that.
enum ConsumerProtocol {
  /// The protocol type of a group of consumers.
  static let type = "consumer"

  /// Indices of partitions, by topic.
  typealias Assignment = [String: [Int]]

  static func subscription(to topics: Set<String>) -> ByteBuffer { encode(topics.sorted().map { Text($0) }) }

  /// nil: the bytes are no subscription. A member wrote them, and the coordinator does not check them.
  static func topics(inSubscription bytes: ByteBuffer?) -> Set<String>? {
    bytes.flatMap { decode(Text.self, from: $0) }.map { Set($0.map(\.value)) }
  }

  static func bytes(of assignment: Assignment) -> ByteBuffer {
    encode(
      assignment.sorted { $0.key < $1.key }.map { name, indices in
        TopicPartitions(name: name, partitions: indices.map { Number(Int32($0)) })
      })
  }

  /// Each topic's partitions ascend, and none is negative. Empty if the bytes are no assignment.
  static func assignment(in bytes: ByteBuffer) -> Assignment {
    var partitions: [String: Set<Int>] = [:]
    for topic in decode(TopicPartitions<Number<Int32>>.self, from: bytes) ?? [] {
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
