/// Joins a share group, stays in it, or leaves it (KIP-932). A field that is nil has not changed.
package struct ShareGroupHeartbeatRequest: KafkaRequest, Hashable {
  package static let api = KafkaAPI.shareGroupHeartbeat
  package static let joinEpoch: Int32 = 0
  package static let leaveEpoch: Int32 = -1

  package var group = ""
  /// The client chooses it.
  package var member = ""
  package var epoch: Int32 = 0
  package var rack: String?
  package var topics: [Text]?

  package init() {}

  package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
    try coder.code(&group)
    try coder.code(&member)
    try coder.code(&epoch)
    try coder.code(&rack)
    try coder.code(&topics)
  }

  package typealias Response = ConsumerGroupHeartbeatRequest.Response
}

/// Describes share groups and their members.
package struct ShareGroupDescribeRequest: KafkaRequest, Hashable {
  package static let api = KafkaAPI.shareGroupDescribe

  package var groups: [Text] = []
  package var includesOperations = false

  package init() {}

  package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
    try coder.code(&groups)
    try coder.code(&includesOperations)
  }

  package struct Response: Fields, Hashable {
    package var throttleMilliseconds: Int32 = 0
    package var groups: [Group] = []

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try coder.code(&throttleMilliseconds)
      try coder.code(&groups)
    }
  }

  package typealias Group = DescribedGroup<Member>

  package struct Member: Fields, Hashable {
    package var id = ""
    package var rack: String?
    package var epoch: Int32 = 0
    package var client = ""
    package var host = ""
    package var topics: [Text] = []
    package var assignment = ConsumerGroupDescribeRequest.Assignment()

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try coder.code(&id)
      try coder.code(&rack)
      try coder.code(&epoch)
      try coder.code(&client)
      try coder.code(&host)
      try coder.code(&topics)
      try coder.code(&assignment)
    }
  }
}

/// The results for the partitions of a topic, in responses that have both its name and its ID.
package struct IdentifiedTopic<Partition: Fields & Hashable>: Fields, Hashable {
  package var name = ""
  package var id = KafkaID.none
  package var partitions: [Partition] = []

  package init() {}

  package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
    try coder.code(&name)
    try coder.code(&id)
    try coder.code(&partitions)
  }
}

/// Asks for the start offsets of share groups, and for their lag.
package struct DescribeShareGroupOffsetsRequest: KafkaRequest, Hashable {
  package static let api = KafkaAPI.describeShareGroupOffsets

  package var groups: [Group] = []

  package init() {}

  package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) { try coder.code(&groups) }

  package struct Group: Fields, Hashable {
    package var name = ""
    /// nil: all in which the group has started.
    package var topics: [TopicPartitions<Number<Int32>>]?

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try coder.code(&name)
      try coder.code(&topics)
    }
  }

  package struct Response: Fields, Hashable {
    package var throttleMilliseconds: Int32 = 0
    package var groups: [GroupResult] = []

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try coder.code(&throttleMilliseconds)
      try coder.code(&groups)
    }
  }

  package struct GroupResult: Fields, Hashable, ExplainedResult {
    package var name = ""
    package var topics: [IdentifiedTopic<PartitionResult>] = []
    package var error = KafkaErrorCode.none
    package var message: String?

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try coder.code(&name)
      try coder.code(&topics)
      try error.code(with: &coder)
      try coder.code(&message)
    }
  }

  package struct PartitionResult: Fields, Hashable, ExplainedResult {
    package var index: Int32 = 0
    /// The first unfinished offset; -1: the group has not started here.
    package var startOffset: Int64 = -1
    package var leaderEpoch: Int32 = 0
    /// The number of unfinished records; -1: it is not known.
    package var lag: Int64 = -1
    package var error = KafkaErrorCode.none
    package var message: String?

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try coder.code(&index)
      try coder.code(&startOffset)
      try coder.code(&leaderEpoch)
      if coder.version >= 1 { try coder.code(&lag) }
      try error.code(with: &coder)
      try coder.code(&message)
    }
  }
}

/// The response to a change of a share group's offsets.
package struct ShareOffsetsResponse<Topic: Fields & Hashable>: Fields, Hashable, ExplainedResult {
  package var throttleMilliseconds: Int32 = 0
  package var error = KafkaErrorCode.none
  package var message: String?
  package var topics: [Topic] = []

  package init() {}

  package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
    try coder.code(&throttleMilliseconds)
    try error.code(with: &coder)
    try coder.code(&message)
    try coder.code(&topics)
  }
}

/// Sets the start offsets of a share group without members.
package struct AlterShareGroupOffsetsRequest: KafkaRequest, Hashable {
  package static let api = KafkaAPI.alterShareGroupOffsets

  package var group = ""
  package var topics: [TopicPartitions<Partition>] = []

  package init() {}

  package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
    try coder.code(&group)
    try coder.code(&topics)
  }

  package struct Partition: Fields, Hashable {
    package var index: Int32 = 0
    package var startOffset: Int64 = 0

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try coder.code(&index)
      try coder.code(&startOffset)
    }
  }

  package typealias Response = ShareOffsetsResponse<IdentifiedTopic<PartitionResult>>

  package struct PartitionResult: Fields, Hashable, ExplainedResult {
    package var index: Int32 = 0
    package var error = KafkaErrorCode.none
    package var message: String?

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try coder.code(&index)
      try error.code(with: &coder)
      try coder.code(&message)
    }
  }
}

/// Takes topics out of a share group without members.
package struct DeleteShareGroupOffsetsRequest: KafkaRequest, Hashable {
  package static let api = KafkaAPI.deleteShareGroupOffsets

  package var group = ""
  package var topics: [Topic] = []

  package init() {}

  package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
    try coder.code(&group)
    try coder.code(&topics)
  }

  package struct Topic: Fields, Hashable {
    package var name = ""

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) { try coder.code(&name) }
  }

  package typealias Response = ShareOffsetsResponse<TopicResult>

  package struct TopicResult: Fields, Hashable, ExplainedResult {
    package var name = ""
    package var id = KafkaID.none
    package var error = KafkaErrorCode.none
    package var message: String?

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try coder.code(&name)
      try coder.code(&id)
      try error.code(with: &coder)
      try coder.code(&message)
    }
  }
}
