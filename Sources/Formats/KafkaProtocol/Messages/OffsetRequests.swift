/// Keeps how far a group has read.
package struct OffsetCommitRequest: KafkaRequest, Hashable {
  package static let api = KafkaAPI.offsetCommit
  /// Earlier ones have a generation in its place.
  package static let firstVersionWithMemberEpoch: Int16 = 9

  package var group = ""
  /// -1: of a client that is no member.
  package var generation: Int32 = -1
  package var member = ""
  package var instance: String?
  private var retentionMilliseconds: Int64 = -1
  package var topics: [Topic] = []

  package init() {}

  package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
    try coder.code(&group)
    try coder.code(&generation)
    try coder.code(&member)
    if coder.version >= 7 { try coder.code(&instance) }
    if 2...4 ~= coder.version { try coder.code(&retentionMilliseconds) }
    try coder.code(&topics)
  }

  package typealias Topic = TopicPartitions<Partition>

  package struct Partition: Fields, Hashable, OffsetToCommit {
    package var index: Int32 = 0
    package var offset: Int64 = 0
    package var leaderEpoch: Int32 = -1
    private var time: Int64 = -1
    package var metadata: String?

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try coder.code(&index)
      try coder.code(&offset)
      if coder.version >= 6 { try coder.code(&leaderEpoch) }
      if coder.version == 1 { try coder.code(&time) }
      try coder.code(&metadata)
    }
  }

  package struct Response: Fields, Hashable {
    package var throttleMilliseconds: Int32 = 0
    package var topics: [TopicResult] = []

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      if coder.version >= 3 { try coder.code(&throttleMilliseconds) }
      try coder.code(&topics)
    }
  }

  package typealias TopicResult = TopicPartitions<PartitionOutcome>
}

/// One partition's entry in an offset commit, transactional or not.
package protocol OffsetToCommit: Fields, Hashable {
  var index: Int32 { get }
  var offset: Int64 { get }
  var leaderEpoch: Int32 { get }
  var metadata: String? { get }
}

/// Forgets how far a group has read some partitions.
package struct OffsetDeleteRequest: KafkaRequest, Hashable {
  package static let api = KafkaAPI.offsetDelete

  package var group = ""
  package var topics: [TopicPartitions<Number<Int32>>] = []

  package init() {}

  package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
    try coder.code(&group)
    try coder.code(&topics)
  }

  package struct Response: Fields, Hashable {
    package var error = KafkaErrorCode.none
    private var throttleMilliseconds: Int32 = 0
    package var topics: [TopicPartitions<PartitionOutcome>] = []

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try error.code(with: &coder)
      try coder.code(&throttleMilliseconds)
      try coder.code(&topics)
    }
  }
}

/// Asks how far groups have read.
package struct OffsetFetchRequest: KafkaRequest, Hashable {
  package static let api = KafkaAPI.offsetFetch

  /// One before version 8.
  package var groups: [Group] = []
  package var requiresStable = false

  package init() {}

  package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
    if coder.version >= 8 {
      try coder.code(&groups)
    } else {
      var group = groups.first ?? Group()
      try group.code(with: &coder)
      groups = [group]
    }
    if coder.version >= 7 { try coder.code(&requiresStable) }
  }

  package struct Group: Fields, Hashable {
    package var name = ""
    /// The ID of the requesting member, in a group whose coordinator assigns the partitions.
    package var member: String?
    package var memberEpoch: Int32 = -1
    /// nil: all that it has read.
    package var topics: [Topic]?

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try coder.code(&name)
      if coder.version >= 9 {
        try coder.code(&member)
        try coder.code(&memberEpoch)
      }
      if coder.version >= 2 { return try coder.code(&topics) }
      var named = topics ?? []
      try coder.code(&named)
      topics = named
    }
  }

  package typealias Topic = TopicPartitions<Number<Int32>>

  package struct Response: Fields, Hashable {
    package var throttleMilliseconds: Int32 = 0
    package var groups: [GroupResult] = []

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      if coder.version >= 3 { try coder.code(&throttleMilliseconds) }
      if coder.version >= 8 { return try coder.code(&groups) }
      var group = groups.first ?? GroupResult()
      try coder.code(&group.topics)
      if coder.version >= 2 { try group.error.code(with: &coder) }
      groups = [group]
    }
  }

  package struct GroupResult: Fields, Hashable {
    package var name = ""
    package var topics: [TopicResult] = []
    package var error = KafkaErrorCode.none

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try coder.code(&name)
      try coder.code(&topics)
      try error.code(with: &coder)
    }
  }

  package typealias TopicResult = TopicPartitions<PartitionResult>

  package struct PartitionResult: Fields, Hashable {
    package var index: Int32 = 0
    /// -1: the group has not read it.
    package var offset: Int64 = -1
    package var leaderEpoch: Int32 = -1
    package var metadata: String? = ""
    package var error = KafkaErrorCode.none

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try coder.code(&index)
      try coder.code(&offset)
      if coder.version >= 5 { try coder.code(&leaderEpoch) }
      try coder.code(&metadata)
      try error.code(with: &coder)
    }
  }
}
