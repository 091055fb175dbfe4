import Authorization
import Broker
import KafkaProtocol

/// The rights that each request asks for. `rights_page.py` holds this against a running node.
enum RequestRights {
  struct Need {
    var right: Right
    /// nil: the request always needs it.
    var condition: String?
  }

  private static func all(_ rights: Right...) -> [Need] { rights.map { Need(right: $0) } }
  private static func when(_ condition: String, _ right: Right) -> [Need] { [Need(right: right, condition: condition)] }
  private static func listing(_ rights: Right...) -> [Need] { rights.flatMap { when("to be shown", $0) } }

  private static let append =
    all(.writeTopic) + when("or write topic, for a topic with only a condition", .readTopic)
    + when("to commit offsets", .useGroup) + when("for the topics of those offsets", .readTopic)
  private static let listGroups = listing(.seeGroup) + when("to be shown all names", .monitorCluster)
  private static let queueDetails = listing(.seeOffsets, .seeGroupSettings)
  private static let deadLetters = when("to name a dead-letter topic", .writeTopic)
  private static let createQueue = all(.useGroup, .changeGroupSettings, .readTopic) + deadLetters
  private static let work = all(.useGroup, .readTopic)
  private static let resetQueue = work + all(.resetQueue) + when("for a queue with fixed topics", .deleteGroup)

  private static let listJobs = all(.seeGroup) + listing(.seeOffsets)
  private static let redrive =
    all(.useGroup, .readTopic, .writeTopic) + when("for the dead letters", .readTopic)
    + when("for `NAME.redrive`", .useGroup) + when("to create that", .changeGroupSettings)

  /// The methods whose handlers ask. ``MethodPermissions`` has the others.
  static let grpc: [String: [Need]] = [
    "log.v2.Log/Produce": all(.writeTopic), "log.v2.Log/ProduceStream": all(.writeTopic),
    "log.v2.Log/Consume": all(.readTopic), "log.v2.Log/ConsumeStream": all(.readTopic),
    "log.v2.Log/FindOffset": all(.readTopic), "log.v2.Log/Append": append,
    "log.v2.Groups/Join": all(.useGroup, .readTopic), "log.v2.Groups/FetchOffsets": all(.seeGroup, .seeOffsets),
    "log.v2.Groups/Heartbeat": all(.useGroup), "log.v2.Groups/Commit": all(.useGroup, .readTopic),
    "log.v2.Groups/Leave": all(.useGroup),
    "proglog.admin.v1.Topics/ListTopics": listing(.seeTopic), "proglog.admin.v1.Topics/CreateTopic": all(.createTopic),
    "proglog.admin.v1.Topics/AlterTopic": when("for partitions", .addPartitions)
      + when("for settings", .changeTopicSettings),
    "proglog.admin.v1.Topics/DeleteTopic": all(.deleteTopic), "proglog.admin.v1.Topics/PurgeTopic": all(.deleteTopic),
    "proglog.admin.v1.Topics/SetTopicConfig": all(.changeTopicSettings),
    "proglog.admin.v1.Topics/ResetTopicConfig": all(.changeTopicSettings),
    "proglog.admin.v1.Topics/DescribeTopicConfig": all(.seeTopicSettings),
    "proglog.admin.v1.Topics/ExplainRetention": all(.seeTopicSettings) + listing(.seeOffsets, .seeGroup),
    "proglog.admin.v1.Topics/DeleteRecords": all(.deleteRecords),
    "proglog.admin.v1.Topics/ListDeletedTopics": listing(.seeTopic),
    "proglog.admin.v1.Topics/UndeleteTopic": all(.undeleteTopic, .createTopic)
      + when("for the old name, if it gets another", .readTopic),
    "proglog.admin.v1.Groups/ListGroups": listGroups + listing(.seeOffsets),
    "proglog.admin.v1.Groups/ListAssignments": all(.seeGroup) + listing(.seeOffsets),
    "proglog.admin.v1.Groups/CommitOffsets": all(.useGroup, .readTopic),
    "proglog.admin.v1.Groups/DeleteGroup": all(.deleteGroup),
    "log.v2.Queues/Receive": work, "log.v2.Queues/Acknowledge": work,
    "log.v2.Queues/AcknowledgeAndAppend": all(.useGroup, .readTopic, .writeTopic),
    "log.v2.Queues/AcknowledgeAndRequeue": all(.useGroup, .readTopic, .writeTopic),
    "proglog.admin.v1.Queues/CreateQueue": createQueue, "proglog.admin.v1.Queues/ResetQueue": resetQueue,
    "proglog.admin.v1.Queues/ListQueues": listing(.seeGroup) + queueDetails,
    "proglog.admin.v1.Queues/DescribeQueue": all(.seeGroup) + queueDetails,
    "proglog.admin.v1.Queues/DeleteQueue": all(.deleteGroup),
    "proglog.admin.v1.Queues/RemoveTopics": all(.deleteGroup, .readTopic),
    "proglog.admin.v1.Queues/ListJobs": listJobs, "proglog.admin.v1.Queues/RedriveQueue": redrive,
    "proglog.admin.v1.Queues/PurgeQueue": all(.deleteGroup, .readTopic),
    "proglog.admin.v1.Queues/GetGroupSettings": all(.seeGroupSettings),
    "proglog.admin.v1.Queues/AlterGroupSettings": all(.changeGroupSettings) + deadLetters
      + when("for the queue's topics, to name a dead-letter topic", .readTopic),
    "proglog.admin.v1.Schemas/Get": when("or write topic, for a subject", .readTopic),
    "proglog.admin.v1.Schemas/Call": when("to register", .writeTopic)
      + when("to configure or delete", .changeTopicSettings) + when("for all subjects", .administerCluster),
    "proglog.admin.v1.Transactions/ListOpenTransactions": listing(.seeTransactionalID, .seeTopic),
    "proglog.admin.v1.Access/ListAcls": all(.monitorCluster), "proglog.admin.v1.Access/ListUsers": all(.monitorCluster),
    "proglog.admin.v1.Access/CheckAccess": all(.monitorCluster),
    "proglog.admin.v1.Access/CreateAcls": all(.administerCluster),
    "proglog.admin.v1.Access/DeleteAcls": all(.administerCluster),
    "proglog.admin.v1.Access/SetUser": all(.administerCluster),
    "proglog.admin.v1.Access/DeleteUser": all(.administerCluster),
    "proglog.admin.v1.Access/ListQuotas": all(.seeQuotas), "proglog.admin.v1.Access/SetQuotas": all(.changeQuotas),
  ]

  /// No right opens these methods.
  static let forMembers = [
    "proglog.admin.v1.Members/Relay": "a node's certificate",
    "proglog.admin.v1.Topics/ForwardKafkaRequest": "a node's certificate",
    "proglog.admin.v1.Files/ReadFile": nodeOrAdministrator, "proglog.admin.v1.Files/ReadLog": nodeOrAdministrator,
    "proglog.admin.v1.Files/ExchangeRetentionNote": nodeOrAdministrator,
  ]
  private static let nodeOrAdministrator = "a node's or an administrator's certificate"

  static let http: [(route: String, needs: [Need])] = [
    ("GET /topics", listing(.seeTopic)), ("POST /topics/{topic}", all(.writeTopic)),
    ("GET /topics/{topic}", all(.readTopic)), ("POST /topics/{topic}/records", all(.writeTopic)),
    ("GET /topics/{topic}/records", all(.readTopic)), ("GET /topics/{topic}/events", all(.readTopic)),
    ("POST /append", append), ("POST /", all(.writeTopic)), ("GET /", all(.readTopic)),
    ("GET /offsets", all(.readTopic)), ("GET /openapi.yaml", []),
    ("GET /queues", listing(.seeGroup) + queueDetails), ("PUT /queues/{queue}", createQueue),
    ("GET /queues/{queue}", all(.seeGroup) + queueDetails), ("DELETE /queues/{queue}", all(.deleteGroup)),
    ("GET /queues/{queue}/jobs", listJobs), ("POST /queues/{queue}/pause", all(.changeGroupSettings)),
    ("POST /queues/{queue}/resume", all(.changeGroupSettings)),
    ("POST /queues/{queue}/purge", all(.deleteGroup, .readTopic)), ("POST /queues/{queue}/redrive", redrive),
    ("POST /queues/{queue}/receive", work), ("POST /queues/{queue}/acknowledge", work + when("to append", .writeTopic)),
  ]

  static func kafka(_ api: KafkaAPI) -> [Need] {
    switch api {
    case .apiVersions, .saslHandshake, .saslAuthenticate, .describeCluster: []
    case .produce: all(.writeTopic) + when("in a transaction", .useTransactionalID)
    case .fetch, .describeProducers: all(.readTopic)
    case .shareFetch, .shareAcknowledge: all(.useGroup, .readTopic)
    case .listOffsets: all(.seeOffsets)
    case .offsetForLeaderEpoch: all(.seeEpochs)
    case .metadata: listing(.seeTopic) + when("to create it", .createTopicOnFirstUse)
    case .describeTopicPartitions: listing(.seeTopic)
    case .findCoordinator:
      when("for a group", .findGroupCoordinator) + when("for a transaction", .findTransactionCoordinator)
    case .joinGroup, .syncGroup, .heartbeat, .leaveGroup: all(.useGroup)
    case .consumerGroupHeartbeat, .shareGroupHeartbeat: all(.useGroup, .seeTopic)
    case .alterShareGroupOffsets: resetQueue
    case .offsetCommit: all(.useGroup, .readTopic)
    case .offsetFetch, .describeShareGroupOffsets: all(.seeGroup, .seeOffsets)
    case .offsetDelete, .deleteShareGroupOffsets: all(.deleteGroup, .readTopic)
    case .listGroups: listGroups
    case .describeGroups: all(.seeGroup)
    case .consumerGroupDescribe, .shareGroupDescribe: all(.seeGroup) + when("for the members' topics", .seeTopic)
    case .deleteGroups: all(.deleteGroup)
    case .createTopics: all(.createTopic) + listing(.seeTopicSettings)
    case .deleteTopics: all(.deleteTopic)
    case .deleteRecords: all(.deleteRecords)
    case .createPartitions: all(.addPartitions)
    case .describeConfigs:
      when("for a topic", .seeTopicSettings) + when("for a broker", .seeBrokerSettings)
        + when("for a group", .seeGroupSettings)
    case .listConfigResources:
      all(.seeBrokerSettings) + listing(.seeTopicSettings, .seeGroupSettings)
        + when("to be shown all names", .seeQuotas)
    case .alterConfigs, .incrementalAlterConfigs:
      when("for a topic", .changeTopicSettings) + when("for a group", .changeGroupSettings)
        + when("to name it for dead letters", .writeTopic) + when("then also, for the queue's topics", .readTopic)
    case .alterPartitionReassignments, .electLeaders: all(.placeTopic)
    case .listPartitionReassignments, .describeQuorum: all(.seeReplicas)
    case .describeLogDirs: all(.seeReplicas) + when("to be shown all topics, and the disk", .monitorCluster)
    case .describeACLs, .describeUserScramCredentials: all(.monitorCluster)
    case .createACLs, .deleteACLs, .alterUserScramCredentials, .updateFeatures: all(.administerCluster)
    case .describeClientQuotas: all(.seeQuotas)
    case .alterClientQuotas: all(.changeQuotas)
    case .initProducerID: when("without an ID", .produceIdempotently) + when("with one", .useTransactionalID)
    case .addPartitionsToTxn: all(.useTransactionalID, .writeTopic)
    case .addOffsetsToTxn: all(.useTransactionalID, .useGroup)
    case .txnOffsetCommit: all(.useTransactionalID, .useGroup, .readTopic)
    case .endTxn: all(.useTransactionalID)
    case .writeTxnMarkers: all(.abortTransactions)
    case .describeTransactions: all(.seeTransactionalID) + listing(.seeTopic)
    case .listTransactions: listing(.seeTransactionalID)
    }
  }
}
