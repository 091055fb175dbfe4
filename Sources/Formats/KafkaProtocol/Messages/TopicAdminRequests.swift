package struct CreateTopicsRequest: KafkaRequest, Hashable {
  package static let api = KafkaAPI.createTopics

  package var topics: [Topic] = []
  private var timeoutMilliseconds: Int32 = 0
  /// Nothing is created.
  package var onlyChecks = false

  package init() {}

  package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
    try coder.code(&topics)
    try coder.code(&timeoutMilliseconds)
    if coder.version >= 1 { try coder.code(&onlyChecks) }
  }

  package struct Topic: Fields, Hashable {
    package var name = ""
    /// -1: as many as is usual.
    package var partitions: Int32 = -1
    package var replicationFactor: Int16 = -1
    /// Where each partition is to be; every member has all here, so that only their number counts.
    package var assignments: [Assignment] = []
    package var configs: [ConfigEntry] = []

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try coder.code(&name)
      try coder.code(&partitions)
      try coder.code(&replicationFactor)
      try coder.code(&assignments)
      try coder.code(&configs)
    }
  }

  package struct Assignment: Fields, Hashable {
    package var partition: Int32 = 0
    package var brokers: [Number<Int32>] = []

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try coder.code(&partition)
      try coder.code(&brokers)
    }
  }

  package struct Response: Fields, Hashable {
    package var throttleMilliseconds: Int32 = 0
    package var topics: [TopicResult] = []

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      if coder.version >= 2 { try coder.code(&throttleMilliseconds) }
      try coder.code(&topics)
    }
  }

  package struct TopicResult: Fields, Hashable, ExplainedResult {
    package var name = ""
    package var id = KafkaID.none
    package var error = KafkaErrorCode.none
    package var message: String?
    package var partitions: Int32 = -1
    package var replicationFactor: Int16 = -1
    /// The Java client does not take null.
    package var configs: [CreatedConfig]? = []
    /// Why the answer lacks the settings of a topic that was created.
    package var configError: Number<Int16>?

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try coder.code(&name)
      if coder.version >= 7 { try coder.code(&id) }
      try error.code(with: &coder)
      if coder.version >= 1 { try coder.code(&message) }
      guard coder.version >= 5 else { return }
      try coder.code(&partitions)
      try coder.code(&replicationFactor)
      try coder.code(&configs)
    }

    package mutating func codeTags(with coder: inout some FieldCoder) throws(MalformedFields) {
      try coder.codeTags(&configError, tag: 0)
    }
  }

  package struct CreatedConfig: Fields, Hashable {
    package var entry = ConfigEntry()
    private var isReadOnly = false
    package var source = DescribeConfigsRequest.Config.byDefault
    private var isSensitive = false

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try entry.code(with: &coder)
      try coder.code(&isReadOnly)
      try coder.code(&source)
      try coder.code(&isSensitive)
    }
  }
}

package struct DeleteTopicsRequest: KafkaRequest, Hashable {
  package static let api = KafkaAPI.deleteTopics

  package var topics: [Topic] = []
  private var timeoutMilliseconds: Int32 = 0

  package init() {}

  package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
    if coder.version >= 6 {
      try coder.code(&topics)
    } else {
      var names = topics.map { Text($0.name ?? "") }
      try coder.code(&names)
      topics = names.map { Topic($0.value) }
    }
    try coder.code(&timeoutMilliseconds)
  }

  package struct Topic: Fields, Hashable {
    /// nil: the ID names it.
    package var name: String?
    package var id = KafkaID.none

    package init() {}
    package init(_ name: String) { self.name = name }

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try coder.code(&name)
      try coder.code(&id)
    }
  }

  package struct Response: Fields, Hashable {
    package var throttleMilliseconds: Int32 = 0
    package var topics: [TopicResult] = []

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      if coder.version >= 1 { try coder.code(&throttleMilliseconds) }
      try coder.code(&topics)
    }
  }

  package struct TopicResult: Fields, Hashable, ExplainedResult {
    package var topic = Topic()
    package var error = KafkaErrorCode.none
    package var message: String?

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      if coder.version >= 6 {
        try topic.code(with: &coder)
      } else {
        var name = topic.name ?? ""
        try coder.code(&name)
        topic.name = name
      }
      try error.code(with: &coder)
      if coder.version >= 5 { try coder.code(&message) }
    }
  }
}

package struct CreatePartitionsRequest: KafkaRequest, Hashable {
  package static let api = KafkaAPI.createPartitions

  package var topics: [Topic] = []
  private var timeoutMilliseconds: Int32 = 0
  package var onlyChecks = false

  package init() {}

  package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
    try coder.code(&topics)
    try coder.code(&timeoutMilliseconds)
    try coder.code(&onlyChecks)
  }

  package struct Topic: Fields, Hashable {
    package var name = ""
    /// How many there are to be in all.
    package var partitions: Int32 = 0
    package var assignments: [Assignment]?

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try coder.code(&name)
      try coder.code(&partitions)
      try coder.code(&assignments)
    }
  }

  package struct Assignment: Fields, Hashable {
    package var brokers: [Number<Int32>] = []

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) { try coder.code(&brokers) }
  }

  package struct Response: Fields, Hashable {
    package var throttleMilliseconds: Int32 = 0
    package var topics: [TopicResult] = []

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try coder.code(&throttleMilliseconds)
      try coder.code(&topics)
    }
  }

  package struct TopicResult: Fields, Hashable, ExplainedResult {
    package var name = ""
    package var error = KafkaErrorCode.none
    package var message: String?

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try coder.code(&name)
      try error.code(with: &coder)
      try coder.code(&message)
    }
  }
}

/// Moves the starts of partitions.
package struct DeleteRecordsRequest: KafkaRequest, Hashable {
  package static let api = KafkaAPI.deleteRecords

  package var topics: [TopicPartitions<Partition>] = []
  private var timeoutMilliseconds: Int32 = 0

  package init() {}

  package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
    try coder.code(&topics)
    try coder.code(&timeoutMilliseconds)
  }

  package struct Partition: Fields, Hashable {
    package var index: Int32 = 0
    /// The first one that stays; -1: the partition's end.
    package var offset: Int64 = -1

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try coder.code(&index)
      try coder.code(&offset)
    }
  }

  package struct Response: Fields, Hashable {
    private var throttleMilliseconds: Int32 = 0
    package var topics: [TopicPartitions<PartitionResult>] = []

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try coder.code(&throttleMilliseconds)
      try coder.code(&topics)
    }
  }

  package struct PartitionResult: Fields, Hashable {
    package var index: Int32 = 0
    package var startOffset: Int64 = -1
    package var error = KafkaErrorCode.none

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try coder.code(&index)
      try coder.code(&startOffset)
      try error.code(with: &coder)
    }
  }
}
