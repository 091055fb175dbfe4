import Authorization
import KafkaProtocol
import NIOCore

extension GroupAdmin {
  /// The partitions that each member reads, of the topics that the caller may read.
  ///
  /// Empty during a rebalance, and for members that are not consumers: only their clients know what their assignments mean.
  package func assignments(in name: String) throws(BrokerError) -> [(member: String, partition: PartitionName)] {
    guard let group = try describe(name), group.protocolType == "consumer" else { return [] }
    return group.members.flatMap { member in
      AssignedTopic.all(in: member.assignment)
        .filter { groups.gate.allows(.consume, on: .topic($0.name), to: caller) }
        .flatMap { topic in
          topic.partitions.map(\.value).filter { $0 >= 0 }.map {
            (member.id, PartitionName(topic: topic.name, index: Int($0)))
          }
        }
    }
  }
}

/// An element of the list with which a consumer's assignment begins in every version.
private struct AssignedTopic: Fields {
  var name = ""
  var partitions: [Number<Int32>] = []

  mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
    try coder.code(&name)
    try coder.code(&partitions)
  }

  /// Empty if the bytes are no assignment: a member wrote them, and the coordinator does not check them.
  static func all(in assignment: ByteBuffer) -> [AssignedTopic] {
    var (reader, version, topics) = (
      FieldReader(assignment, version: 0, isFlexible: false), Int16(0), [AssignedTopic]()
    )
    do {
      try reader.code(&version)
      try reader.code(&topics)
    } catch { return [] }
    return topics
  }
}
