/// All that a member says to a group whose coordinator assigns the partitions (KIP-848). What is nil has not changed.
package struct ConsumerGroupHeartbeatRequest: KafkaRequest, Hashable {
  package static let api = KafkaAPI.consumerGroupHeartbeat
  package static let joinEpoch: Int32 = 0
  package static let leaveEpoch: Int32 = -1
  /// A static member leaves, and its next process is to get its partitions.
  package static let pauseEpoch: Int32 = -2

  package var group = ""
  /// In version 0 the coordinator chooses it.
  package var member = ""
  package var epoch: Int32 = 0
  package var instance: String?
  package var rack: String?
  /// -1: unchanged.
  package var rebalanceTimeoutMilliseconds: Int32 = -1
  package var topics: [Text]?
  /// In RE2's syntax. Empty: none.
  package var pattern: String?
  package var assignor: String?
  /// The partitions that it reads.
  package var owned: [Topic]?

  package init() {}

  package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
    try coder.code(&group)
    try coder.code(&member)
    try coder.code(&epoch)
    try coder.code(&instance)
    try coder.code(&rack)
    try coder.code(&rebalanceTimeoutMilliseconds)
    try coder.code(&topics)
    if coder.version >= 1 { try coder.code(&pattern) }
    try coder.code(&assignor)
    try coder.code(&owned)
  }

  package struct Topic: Fields, Hashable {
    package var id = KafkaID.none
    package var partitions: [Number<Int32>] = []

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try coder.code(&id)
      try coder.code(&partitions)
    }
  }

  package struct Response: Fields, Hashable, ExplainedResult {
    package var throttleMilliseconds: Int32 = 0
    package var error = KafkaErrorCode.none
    package var message: String?
    package var member: String?
    package var epoch: Int32 = 0
    package var intervalMilliseconds: Int32 = 0
    /// All partitions that the member is to read; nil: as before.
    package var assignment: [Topic]?

    package init() {}

    package init(_ error: KafkaErrorCode, _ message: String? = nil) { (self.error, self.message) = (error, message) }

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try coder.code(&throttleMilliseconds)
      try error.code(with: &coder)
      try coder.code(&message)
      try coder.code(&member)
      try coder.code(&epoch)
      try coder.code(&intervalMilliseconds)
      var structure = assignment.map { Assigned(topics: $0) }
      try coder.code(nullable: &structure)
      assignment = structure?.topics
    }
  }

  private struct Assigned: Fields {
    var topics: [Topic] = []

    mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) { try coder.code(&topics) }
  }
}

/// Describes groups whose coordinator assigns the partitions.
package struct ConsumerGroupDescribeRequest: KafkaRequest, Hashable {
  package static let api = KafkaAPI.consumerGroupDescribe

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
    package var instance: String?
    package var rack: String?
    package var epoch: Int32 = 0
    package var client = ""
    package var host = ""
    package var topics: [Text] = []
    package var pattern: String?
    package var assignment = Assignment()
    package var target = Assignment()
    /// 0: it speaks the classic protocol; 1: this one; -1: not known.
    package var type: Int8 = -1

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try coder.code(&id)
      try coder.code(&instance)
      try coder.code(&rack)
      try coder.code(&epoch)
      try coder.code(&client)
      try coder.code(&host)
      try coder.code(&topics)
      try coder.code(&pattern)
      try coder.code(&assignment)
      try coder.code(&target)
      if coder.version >= 1 { try coder.code(&type) }
    }
  }

  package struct Assignment: Fields, Hashable {
    package var topics: [Topic] = []

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) { try coder.code(&topics) }
  }

  package struct Topic: Fields, Hashable {
    package var id = KafkaID.none
    package var name = ""
    package var partitions: [Number<Int32>] = []

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try coder.code(&id)
      try coder.code(&name)
      try coder.code(&partitions)
    }
  }
}

/// A group whose coordinator assigns the partitions: one of the consumer protocol, or a share group.
package struct DescribedGroup<Member: Fields & Hashable>: Fields, Hashable, ExplainedResult {
  package var error = KafkaErrorCode.none
  package var message: String?
  package var name = ""
  package var state = ""
  package var epoch: Int32 = 0
  package var targetEpoch: Int32 = 0
  package var assignor = ""
  package var members: [Member] = []
  package var operations = AuthorizedOperations.omitted

  package init() {}

  package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
    try error.code(with: &coder)
    try coder.code(&message)
    try coder.code(&name)
    try coder.code(&state)
    try coder.code(&epoch)
    try coder.code(&targetEpoch)
    try coder.code(&assignor)
    try coder.code(&members)
    try coder.code(&operations.rawValue)
  }
}
