/// The operations and settings that the simulation of retention draws from. `RetentionCoverageTests` lists all others.
enum RetentionChoices {
  static let timeHeader = "deliver-at"

  static let topicSettings: [String: [String]] = [
    "retention.ms": times(.hours(1), .days(1), .days(7), .days(7), .days(30)) + ["-1"],
    "retention.bytes": ["1000", "4000", "-1"],
    "cleanup.policy": ["delete", "compact", "compact", "compact,delete"],
    "min.compaction.lag.ms": times(.hours(1), .days(3)),
    "max.compaction.lag.ms": times(.hours(1), .days(3)),
    "segment.ms": times(.milliseconds(100), .hours(1)),
    "delete.retention.ms": times(.hours(1), .days(10)),
    "proglog.retention.follow.queues": ["true", "true", "false"],
    "errors.deadletterqueue.group.enable": ["true", "true", "false"],
    "message.timestamp.type": ["CreateTime", "LogAppendTime"],
  ]

  static let groupSettings: [String: [String]] = [
    "errors.deadletterqueue.copy.record.enable": ["true", "false"],
    ModelQueue.deadLetterSetting: ["", "dead", "dead"],
    "proglog.delivery.delay.ms": times(.minutes(5), .hours(1), .days(2)),
    "proglog.delivery.max.records": ["1", "3"],
    "proglog.delivery.time.header": [timeHeader],
    "proglog.key.order.enable": ["true"],
    "proglog.paused": ["true", "false", "false"],
    "proglog.retry.backoff.max.ms": times(.minutes(1), .days(1)),
    "proglog.retry.backoff.ms": times(.zero, .hours(1)),
    "share.auto.offset.reset": ["earliest", "latest", "latest", "by_duration:P1D"],
    "share.delivery.count.limit": ["1", "2"],
    "share.isolation.level": ["read_committed", "read_uncommitted"],
    "share.partition.max.record.locks": ["4", "10000"],
    "share.record.lock.duration.ms": times(.minutes(10), .hours(12), .hours(12)),
    "share.renew.acknowledge.enable": ["true", "true", "false"],
  ]

  /// The settings of `logd` that ``RetentionSite`` draws.
  static let nodeSettings = [
    "retention-age", "retention-bytes", "archive-url", "archive-retention", "erase-within", "local-bytes",
    "offsets-retention",
    "max-store-bytes", "tail-cache-bytes", "election-timeout", "heartbeat-interval",
  ]

  /// The lengths of waits, stops, sleeps and holds.
  static let durations: [Duration] = [
    .minutes(2), .minutes(20), .hours(3), .hours(8), .hours(20), .days(2), .days(5), .days(8), .days(16),
  ]
  static let clockErrors: [Duration] = [.minutes(10), .hours(8), .days(3), .days(30), .days(30), .days(400)]

  private static func times(_ durations: Duration...) -> [String] { durations.map { "\($0.wholeMilliseconds)" } }
}

/// The users of a run. A cluster without access rules has only the administrator.
enum RetentionUser: String, CaseIterable {
  case admin
  /// May do everything with topics and groups.
  case owner
  /// May read and write all topics, and use all groups.
  case worker
  /// May read all topics, and do everything with the groups whose names begin with `reader`.
  case reader

  var mayTrim: Bool { self == .admin || self == .owner }
}

/// Something that users or their machines do.
enum RetentionOperation: String, CaseIterable {
  case produce, produceCompressed, createTopic, configureTopic, addPartition, trim, deleteTopic, undeleteTopic,
    purgeTopic
  case createQueue, configureQueue, subscribe, work, respond, drain, redrive
  case resetQueue, purgeQueue, removeTopicFromQueue, deleteQueue
  case commitOffset, deleteGroup, registerSchema, deleteSchema
  case hold, resume, erase
  /// Nobody acts, and the cluster is compared with the model once more.
  case audit
  case wait, stop, restartMember, replaceMember, transferLeadership, changeNodeSettings
  case startWithOtherClocks, stepClocks, setOneClock, sleep
  case fillDisks, failStore, noteBackup, restore, recover

  /// Whether it is a request of a client, in which next to no time passes.
  var isRequest: Bool { Self.allCases.prefix { $0 != .hold }.contains(self) }

  var concernsJobs: Bool { [.produce, .work, .respond, .redrive, .trim, .restartMember].contains(self) }

  /// The share of the seeds that draw it. Each seed lacks many operations, so that those do not hide the others'
  /// faults.
  var percentOfSeeds: Int {
    switch self {
    case .produce, .createTopic, .audit: 100
    case .wait, .createQueue, .restartMember, .work, .respond, .drain, .noteBackup: 85
    case .startWithOtherClocks, .stepClocks, .setOneClock, .sleep, .hold, .fillDisks, .purgeTopic, .deleteQueue,
      .removeTopicFromQueue:
      25
    default: 50
    }
  }

  /// How often it is drawn, compared with the others.
  var weight: Int {
    switch self {
    case .produce: 12
    case .wait, .work: 8
    case .createQueue, .respond, .drain, .redrive, .subscribe, .startWithOtherClocks, .restartMember: 3
    case .produceCompressed, .createTopic, .audit, .configureTopic, .commitOffset, .stop, .stepClocks, .trim,
      .undeleteTopic,
      .noteBackup:
      2
    default: 1
    }
  }

  /// The administrative calls of gRPC whose work it does.
  var calls: [String] {
    switch self {
    case .createTopic: ["CreateTopic"]
    case .configureTopic: ["SetTopicConfig", "ResetTopicConfig"]
    case .addPartition: ["AlterTopic"]
    case .trim: ["DeleteRecords"]
    case .deleteTopic: ["DeleteTopic"]
    case .undeleteTopic: ["UndeleteTopic"]
    case .purgeTopic: ["PurgeTopic"]
    case .createQueue: ["CreateQueue"]
    case .configureQueue: ["AlterGroupSettings"]
    case .redrive: ["RedriveQueue"]
    case .resetQueue: ["ResetQueue"]
    case .purgeQueue: ["PurgeQueue"]
    case .removeTopicFromQueue: ["RemoveTopics"]
    case .deleteQueue: ["DeleteQueue"]
    case .commitOffset: ["CommitOffsets"]
    case .deleteGroup: ["DeleteGroup"]
    case .registerSchema: ["Call"]
    case .hold: ["SetHold"]
    case .resume: ["EndHold"]
    case .erase: ["Merge"]
    case .replaceMember: ["AddMember", "PromoteMember", "RemoveMember"]
    case .transferLeadership: ["TransferLeadership"]
    case .recover: ["Recover"]
    default: []
    }
  }
}
