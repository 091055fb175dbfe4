/// The status of a ProgLogTopic.
typealias TopicStatus = StatusObject<TopicSchema>

struct TopicSchema: ResourceSchema {
  let observedGeneration = StatusField<Int64>("observedGeneration")
  let conditions = StatusField<[StatusObject<ConditionSchema>]>("conditions")
  let log = StatusField<String>("log")
  let topic = StatusField<String>("topic")
  let id = StatusField<String>("id")
  let partitions = StatusField<Int64>("partitions")
  let configWithoutEffect = StatusField<[String]>("configWithoutEffect")
  let endOffsets = StatusField<[Int64]>("endOffsets")
  let records = StatusField<Int64>("records")
  let appendedBytes = StatusField<Int64>("appendedBytes")
  let measuredAt = StatusField<String>("measuredAt")
  let lastLoss = StatusField<StatusObject<TopicLossSchema>>("lastLoss")
}

struct TopicLossSchema: StatusSchema {
  let time = StatusField<String>("time")
  let id = StatusField<String>("id")
  let records = StatusField<Int64>("records")
  let message = StatusField<String>("message")
}

/// The status of a ProgLogUser.
typealias UserStatus = StatusObject<UserSchema>

struct UserSchema: ResourceSchema {
  let observedGeneration = StatusField<Int64>("observedGeneration")
  let conditions = StatusField<[StatusObject<ConditionSchema>]>("conditions")
  let subject = StatusField<String>("subject")
  let secret = StatusField<String>("secret")
}

/// The status of a ProgLogQueue.
typealias QueueStatus = StatusObject<QueueSchema>

struct QueueSchema: ResourceSchema {
  let observedGeneration = StatusField<Int64>("observedGeneration")
  let conditions = StatusField<[StatusObject<ConditionSchema>]>("conditions")
  let queue = StatusField<String>("queue")
  let clusterID = StatusField<String>("clusterID")
}

/// The status of a ProgLogMirror.
typealias MirrorStatus = StatusObject<MirrorSchema>

struct MirrorSchema: ResourceSchema {
  let observedGeneration = StatusField<Int64>("observedGeneration")
  let conditions = StatusField<[StatusObject<ConditionSchema>]>("conditions")
  let topics = StatusField<Int64>("topics")
  let promotedTopics = StatusField<Int64>("promotedTopics")
  let lag = StatusField<Int64>("lag")
  let stalledPartitions = StatusField<Int64>("stalledPartitions")
  let lateOffsets = StatusField<Int64>("lateOffsets")
}
