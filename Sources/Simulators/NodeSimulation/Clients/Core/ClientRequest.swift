import KafkaProtocol
import LogFormat
import NIOCore
import ReplicatedState

/// A request that simulated clients send.
protocol ClientRequest: KafkaRequest {
  /// The first error in the response.
  static func error(in response: Response) -> KafkaErrorCode
}

extension KafkaErrorCode {
  /// Whether clients look for the leader again, and repeat the request.
  var isTransient: Bool {
    switch self {
    case .unknownTopicOrPartition, .leaderNotAvailable, .notLeaderOrFollower, .requestTimedOut, .coordinatorLoading,
      .coordinatorNotAvailable, .notCoordinator, .notController, .storageError, .fencedLeaderEpoch,
      .operationNotAttempted, .unstableOffsetCommit:
      true
    default: false
    }
  }
}

extension Sequence {
  func firstError(_ error: (Element) -> KafkaErrorCode) -> KafkaErrorCode {
    map(error).first { $0 != .none } ?? .none
  }
}

extension ProduceRequest: ClientRequest {
  static func error(in response: Response) -> KafkaErrorCode {
    response.topics.flatMap(\.partitions).firstError(\.error)
  }

  init(
    _ records: [TopicRecord], to partition: PartitionKey, producer: TopicProducer? = nil,
    transactionalID: String? = nil, codec: TopicCodec = .none
  ) {
    var builder = TopicBatch.Builder(producer: producer)
    for record in records { builder.append(record) }
    var batch = transactionalID == nil ? builder.finish() : builder.finish().transactional
    do { batch = try batch.compressed(with: codec) } catch { preconditionFailure("cannot write \(codec): \(error)") }
    self.init()
    self.transactionalID = transactionalID
    topics = partition.listing(.with { ($0.index, $0.records) = (partition.index, RecordBytes([batch.buffer])) })
  }
}

extension ProduceRequest.Response {
  /// The result of a request with one batch.
  var result: ProduceRequest.PartitionResult? { topics.first?.partitions.first }
}

extension FetchRequest: ClientRequest {
  static func error(in response: Response) -> KafkaErrorCode {
    response.error == .none ? response.topics.flatMap(\.partitions).firstError(\.error) : response.error
  }
}

extension ListOffsetsRequest: ClientRequest {
  static func error(in response: Response) -> KafkaErrorCode {
    response.topics.flatMap(\.partitions).firstError(\.error)
  }

  init(_ partitions: [PartitionKey], time: Int64) {
    self.init()
    topics = partitions.listing { key in .with { ($0.index, $0.time) = (key.index, time) } }
  }
}

extension ListOffsetsRequest.Response {
  func offset(of key: PartitionKey) -> Int64 {
    topics.first { $0.name == key.topic }?.partitions.first { $0.index == key.index }?.offset ?? -1
  }
}

extension MetadataRequest: ClientRequest {
  static func error(in response: Response) -> KafkaErrorCode { response.topics.firstError(\.error) }
}

extension FindCoordinatorRequest: ClientRequest {
  static func error(in response: Response) -> KafkaErrorCode { response.coordinators.firstError(\.error) }
}

// MARK: Transactions

extension InitProducerIDRequest: ClientRequest {
  static func error(in response: Response) -> KafkaErrorCode { response.error }
}

extension AddPartitionsToTxnRequest: ClientRequest {
  static func error(in response: Response) -> KafkaErrorCode {
    response.topics.flatMap(\.partitions).firstError(\.error)
  }
}

extension AddOffsetsToTxnRequest: ClientRequest {
  static func error(in response: Response) -> KafkaErrorCode { response.error }
}

extension TxnOffsetCommitRequest: ClientRequest {
  static func error(in response: Response) -> KafkaErrorCode { AddPartitionsToTxnRequest.error(in: response) }
}

extension EndTxnRequest: ClientRequest {
  static func error(in response: Response) -> KafkaErrorCode { response.error }
}

// MARK: Groups

extension JoinGroupRequest: ClientRequest {
  static func error(in response: Response) -> KafkaErrorCode { response.error }
}

extension SyncGroupRequest: ClientRequest {
  static func error(in response: Response) -> KafkaErrorCode { response.error }
}

extension HeartbeatRequest: ClientRequest {
  static func error(in response: Response) -> KafkaErrorCode { response.error }
}

extension ConsumerGroupHeartbeatRequest: ClientRequest {
  static func error(in response: Response) -> KafkaErrorCode { response.error }
}

extension ConsumerGroupDescribeRequest: ClientRequest {
  static func error(in response: Response) -> KafkaErrorCode { response.groups.firstError(\.error) }
}

extension LeaveGroupRequest: ClientRequest {
  static func error(in response: Response) -> KafkaErrorCode { response.error }
}

extension OffsetCommitRequest: ClientRequest {
  static func error(in response: Response) -> KafkaErrorCode {
    response.topics.flatMap(\.partitions).firstError(\.error)
  }
}

extension OffsetFetchRequest: ClientRequest {
  static func error(in response: Response) -> KafkaErrorCode {
    response.groups.firstError { $0.error == .none ? $0.topics.flatMap(\.partitions).firstError(\.error) : $0.error }
  }
}

// MARK: Administration

extension CreateTopicsRequest: ClientRequest {
  static func error(in response: Response) -> KafkaErrorCode { response.topics.firstError(\.error) }

  init(_ name: String, partitions: Int32 = 1, settings: [ConfigEntry] = []) {
    self.init()
    topics = [.with { ($0.name, $0.partitions, $0.configs) = (name, partitions, settings) }]
  }
}

extension DeleteTopicsRequest: ClientRequest {
  static func error(in response: Response) -> KafkaErrorCode { response.topics.firstError(\.error) }
}

extension CreatePartitionsRequest: ClientRequest {
  static func error(in response: Response) -> KafkaErrorCode { response.topics.firstError(\.error) }
}

extension DeleteRecordsRequest: ClientRequest {
  static func error(in response: Response) -> KafkaErrorCode {
    response.topics.flatMap(\.partitions).firstError(\.error)
  }
}

extension IncrementalAlterConfigsRequest: ClientRequest {
  static func error(in response: Response) -> KafkaErrorCode { response.results.firstError(\.error) }
}

extension DescribeConfigsRequest: ClientRequest {
  static func error(in response: Response) -> KafkaErrorCode { response.results.firstError(\.error) }
}

extension CreateACLsRequest: ClientRequest {
  static func error(in response: Response) -> KafkaErrorCode { response.results.firstError(\.error) }
}

extension DeleteACLsRequest: ClientRequest {
  static func error(in response: Response) -> KafkaErrorCode { response.results.firstError(\.error) }
}

extension AlterClientQuotasRequest: ClientRequest {
  static func error(in response: Response) -> KafkaErrorCode { response.results.firstError(\.error) }
}
