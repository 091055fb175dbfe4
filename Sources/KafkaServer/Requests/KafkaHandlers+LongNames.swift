import KafkaProtocol
import ReplicatedState

/// A topic's name is sent once, but looked up for each of its partitions. With a name of 32 KiB, a request of 1 MB would make the event
/// loop go through gigabytes. These close the connection of such a request, and return false.
extension KafkaHandlers {
  /// A client that has mistyped a name still gets an error for each partition.
  private static let maximumPartitionsOfLongName = 16

  func admitNames<Part>(in topics: [TopicPartitions<Part>], _ call: KafkaCall) -> Bool {
    topics.allSatisfy { admit($0.name, partitions: $0.partitions.count, call) }
  }

  func admitNames(in request: FetchRequest, _ call: KafkaCall) -> Bool {
    request.topics.allSatisfy { admit($0.name, partitions: $0.partitions.count, call) }
      && request.forgotten.allSatisfy { admit($0.name, partitions: $0.partitions.count, call) }
  }

  private func admit(_ name: String, partitions: Int, _ call: KafkaCall) -> Bool {
    guard partitions > Self.maximumPartitionsOfLongName, name.utf8.count > TopicName.maximumLength else { return true }
    report(
      "it names \(partitions) partitions, but \(TopicNameError.tooLong(length: name.utf8.count))", "malformed",
      call.address)
    call.finish(.init(closes: true))
    return false
  }
}
