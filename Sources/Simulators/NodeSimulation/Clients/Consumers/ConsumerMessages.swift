import KafkaProtocol
import NIOCore

/// Version 0 of what members of the classic protocol tell each other. A coordinator that assigns partitions reads and writes it too.
enum ConsumerMessages {
  static var subscription: ByteBuffer { encode(WorkloadTopic.allCases.map { Text($0.rawValue) }) }

  static func assignment(of partitions: [PartitionKey]) -> ByteBuffer {
    encode(partitions.listing { Number($0.index) })
  }

  /// No bytes are an empty assignment.
  static func partitions(in assignment: ByteBuffer) throws(MalformedFields) -> [PartitionKey] {
    guard assignment.readableBytes > 0 else { return [] }
    var reader = FieldReader(assignment, version: 0, isFlexible: false)
    var (version, topics) = (Int16(0), [TopicPartitions<Number<Int32>>]())
    try reader.code(&version)
    try reader.code(&topics)
    return topics.flatMap { topic in topic.partitions.map { PartitionKey(topic: topic.name, index: $0.value) } }
  }

  private static func encode(_ list: [some Fields]) -> ByteBuffer {
    var (writer, version, list, userData) = (FieldWriter(version: 0, isFlexible: false), Int16(0), list, ByteBuffer())
    do throws(MalformedFields) {
      writer.code(&version)
      try writer.code(&list)
      try writer.code(&userData)
    } catch { preconditionFailure("writing \(list) cannot fail: \(error)") }
    return writer.finish().joined()
  }
}
