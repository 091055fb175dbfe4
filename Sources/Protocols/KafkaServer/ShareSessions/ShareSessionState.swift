import KafkaProtocol
import ReplicatedState

/// A partition as a share consumer names it. It need not exist.
struct SharedPartition: Hashable, Comparable {
  var topic: KafkaID
  var index: Int32

  static func < (left: Self, right: Self) -> Bool {
    (left.topic.high, left.topic.low, left.index) < (right.topic.high, right.topic.low, right.index)
  }
}

/// The epoch and the partitions of a share session. It is a value.
struct ShareSessionState {
  /// No cluster has more partitions, and each request of a session goes through all of the session's.
  static let maximumPartitions = TopicTable.maximumPartitions
  /// Estimates of the memory in bytes, with the names, and with a request that waits in each partition.
  private static let (sessionBytes, partitionBytes) = (2048, 96)

  /// The epoch that the next request must have. ShareFetch and ShareAcknowledge count together.
  private(set) var epoch: Int32
  /// They ascend, so those of a topic are next to each other.
  private(set) var partitions: [SharedPartition] = []
  private var members: Set<SharedPartition> = []

  init(epoch: Int32 = ShareFetchRequest.openingEpoch) { self.epoch = epoch }

  var byteCount: Int { Self.sessionBytes + partitions.count * Self.partitionBytes }

  /// Takes the session's next request. A request with a wrong epoch changes nothing.
  mutating func advance(by request: ShareFetchRequest) throws(KafkaFailure) {
    guard request.sessionEpoch != ShareFetchRequest.closingEpoch else { return }
    guard request.sessionEpoch == epoch else {
      throw KafkaFailure(
        .invalidShareSessionEpoch, "the share session expects epoch \(epoch), not \(request.sessionEpoch)")
    }
    epoch = epoch == .max ? 1 : epoch + 1
  }

  /// Adds the partitions that a ShareFetch names, and then removes those that it forgets.
  ///
  /// - Returns: whether the partitions may have changed.
  mutating func updatePartitions(by request: ShareFetchRequest) -> Bool {
    for topic in request.topics {
      for partition in topic.partitions { members.insert(SharedPartition(topic: topic.id, index: partition.index)) }
    }
    guard members.count != partitions.count || !request.forgotten.isEmpty else { return false }
    // Kafka ignores them in the request that opens the session.
    for topic in request.forgotten where request.sessionEpoch != ShareFetchRequest.openingEpoch {
      for index in topic.partitions { members.remove(SharedPartition(topic: topic.id, index: index.value)) }
    }
    partitions = members.sorted()
    // A set keeps the memory of its removed members, which `byteCount` does not count.
    if !request.forgotten.isEmpty { members = Set(partitions) }
    return true
  }
}
