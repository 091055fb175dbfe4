import Broker
import KafkaProtocol
import LogFormat
import ReplicatedState

// Helpers shared by the group and transaction requests.

extension KafkaHandlers {
  /// Goes on with the group when this node coordinates it and the caller may use it, unless the client has left meanwhile.
  func withGroup(
    _ name: String, allowingEmptyName: Bool = false, right: Right = .useGroup, _ call: KafkaCall,
    orElse refuse: @escaping (KafkaErrorCode) -> Void,
    _ next: @escaping (GroupHandle) -> Void
  ) {
    broker.groups.open(
      name, allowingEmptyName: allowingEmptyName, right: right, for: call.caller,
      clientID: call.header.client ?? ""
    ) { result in
      guard !call.isEnded else { return }
      switch result {
      case .success(let group): next(group)
      case .failure(let error):
        guard case .queue(.isQueue) = error else { return refuse(KafkaErrorCode(ofCoordinator: error)) }
        // These answers have no field for the reason.
        self.report(error.description, "group_type", call.address)
        switch KafkaAPI(rawValue: call.header.api) {
        case .joinGroup: refuse(.inconsistentGroupProtocol)
        case .syncGroup, .heartbeat, .leaveGroup: refuse(.unknownMemberID)
        default: refuse(.groupNotFound)
        }
      }
    }
  }

  /// The same for a queue, or for the settings of any group.
  func withShareGroup(
    _ name: String, right: Right, _ call: KafkaCall, orElse refuse: @escaping (BrokerError) -> Void,
    _ next: @escaping (QueueHandle) -> Void
  ) {
    broker.queues.open(name, right: right, for: call.caller) { result in
      guard !call.isEnded else { return }
      switch result {
      case .success(let queue): next(queue)
      case .failure(let error): refuse(error)
      }
    }
  }
}

extension KafkaFailure {
  init(ofCoordinator error: BrokerError) { self.init(KafkaErrorCode(ofCoordinator: error), error.description) }
}

extension KafkaErrorCode {
  /// How the coordinator of groups and transactions answers.
  init(ofCoordinator error: BrokerError?) {
    switch error {
    case nil: self = .none
    case .invalidName: self = .unknownTopicOrPartition
    case .notWritten(let error):
      switch KafkaFailure(error).code {
      case .notLeaderOrFollower: self = .notCoordinator
      case .requestTimedOut, .storageError, .unknownTopicOrPartition: self = .coordinatorNotAvailable
      case let code: self = code
      }
    case let error?: self = KafkaErrorCode(error)
    }
  }

  /// For a list. Clients ask every server and put the lists together, so one that does not coordinate has an empty one.
  init(ofList error: BrokerError) {
    self.init(ofCoordinator: error)
    if self == .notCoordinator { self = .none }
  }
}

extension [TopicPartitions<Number<Int32>>] {
  init(_ topics: [(topic: TopicName, indices: [Int])]) {
    self = topics.map { TopicPartitions(name: $0.rawValue, partitions: $1.map { Number(Int32($0)) }) }
  }

  var partitionNames: [PartitionName] {
    flatMap { topic in topic.partitions.map { PartitionName(topic: topic.name, index: Int($0.value)) } }
  }
}

extension Array {
  func committedOffsets<Partition: OffsetToCommit>() -> [(PartitionName, CommittedOffset)]
  where Element == TopicPartitions<Partition> {
    flatMap { topic in
      topic.partitions.map {
        (
          PartitionName(topic: topic.name, index: Int($0.index)),
          CommittedOffset(ofClient: $0.offset, leaderEpoch: $0.leaderEpoch, metadata: $0.metadata ?? "")
        )
      }
    }
  }

  /// The partitions of a request with the errors of their own. `failing(with:)` adds the one that they share.
  func outcomes<Partition>(
    _ index: (Partition) -> Int32, _ errors: PartitionErrors = PartitionErrors()
  ) -> [TopicPartitions<PartitionOutcome>] where Element == TopicPartitions<Partition> {
    var position = 0
    return map { topic in
      topic.map { partition in
        defer { position += 1 }
        return PartitionOutcome(index(partition), KafkaErrorCode(ofCoordinator: errors.byPosition[position]))
      }
    }
  }
}

/// The states or types that a listing asks for, in any case. An empty one admits everything.
struct NameFilter {
  private let names: Set<String>

  init(_ names: [Text]) { self.names = Set(names.lazy.map { $0.value.lowercased() }) }

  func admits(_ name: String) -> Bool { names.isEmpty || names.contains(name.lowercased()) }
}
