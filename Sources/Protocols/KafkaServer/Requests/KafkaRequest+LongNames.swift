import KafkaProtocol
import NIOCore
import ReplicatedState

extension KafkaRequest {
  /// A client that has mistyped a name still gets an error for each of this many partitions.
  private static var maximumPartitionsOfLongName: Int { 16 }

  /// Decodes a client's request, and refuses it if it lists many partitions under a name that is too long for a topic.
  ///
  /// A name is sent once, but looked up for each of its partitions. With a name of 32 KiB, a request of 1 MB would make the
  /// node go through gigabytes.
  init(admitting body: ByteBuffer, version: Int16) throws(MalformedFields) {
    let limit = FieldReader.LongNameLimit(
      nameBytes: TopicName.maximumLength, partitions: Self.maximumPartitionsOfLongName)
    try self.init(decoding: body, version: version, longNameLimit: limit)
  }
}
