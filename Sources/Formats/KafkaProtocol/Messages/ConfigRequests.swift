/// A setting of a topic by its name in Kafka, such as `retention.ms`.
package struct ConfigEntry: Fields, Hashable {
  package var name = ""
  /// nil: as if nobody had set it.
  package var value: String?

  package init() {}

  package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
    try coder.code(&name)
    try coder.code(&value)
  }
}

/// The resource that settings belong to, such as a topic or a broker.
package struct ConfigResource: Fields, Hashable {
  package static let topic: Int8 = 2
  package static let broker: Int8 = 4
  package static let brokerLogger: Int8 = 8
  package static let clientMetrics: Int8 = 16
  package static let group: Int8 = 32

  package var type: Int8 = 0
  package var name = ""

  package init() {}

  package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
    try coder.code(&type)
    try coder.code(&name)
  }
}

package struct DescribeConfigsRequest: KafkaRequest, Hashable {
  package static let api = KafkaAPI.describeConfigs

  package var resources: [Resource] = []
  package var includesSynonyms = false
  package var includesDocumentation = false

  package init() {}

  package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
    try coder.code(&resources)
    if coder.version >= 1 { try coder.code(&includesSynonyms) }
    if coder.version >= 3 { try coder.code(&includesDocumentation) }
  }

  package struct Resource: Fields, Hashable {
    package var resource = ConfigResource()
    /// nil: all settings.
    package var names: [Text]?

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try resource.code(with: &coder)
      try coder.code(&names)
    }
  }

  package struct Response: Fields, Hashable {
    package var throttleMilliseconds: Int32 = 0
    package var results: [Result] = []

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try coder.code(&throttleMilliseconds)
      try coder.code(&results)
    }
  }

  package struct Result: Fields, Hashable, ExplainedResult {
    package var error = KafkaErrorCode.none
    package var message: String?
    package var resource = ConfigResource()
    package var configs: [Config] = []

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try error.code(with: &coder)
      try coder.code(&message)
      try resource.code(with: &coder)
      try coder.code(&configs)
    }
  }

  package struct Config: Fields, Hashable {
    package static let ofTopic: Int8 = 1
    /// A setting that the broker was started with.
    package static let ofBroker: Int8 = 4
    package static let byDefault: Int8 = 5
    package static let ofGroup: Int8 = 8

    package enum ValueType: Int8, Sendable {
      case unknown = 0
      case boolean = 1
      case string = 2
      case int = 3
      case long = 5
      case double = 6
      case list = 7
    }

    package var entry = ConfigEntry()
    package var isReadOnly = false
    package var source = Self.byDefault
    private var isSensitive = false
    private var synonyms: [Synonym] = []
    package var type = ValueType.unknown
    package var documentation: String?

    package init() {}

    /// Synonyms are the settings that a value may come from. Kafka's list begins with the one that it does come from.
    package mutating func listAsOwnSynonym() { synonyms = [Synonym(entry: entry, source: source)] }

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try entry.code(with: &coder)
      try coder.code(&isReadOnly)
      if coder.version == 0 {
        // In this version, all that the topic or group has not set itself is a default.
        var isDefault = source != Self.ofTopic && source != Self.ofGroup
        try coder.code(&isDefault)
        source = isDefault ? Self.byDefault : Self.ofTopic
      } else {
        try coder.code(&source)
      }
      try coder.code(&isSensitive)
      if coder.version >= 1 { try coder.code(&synonyms) }
      guard coder.version >= 3 else { return }
      var number = type.rawValue
      try coder.code(&number)
      type = ValueType(rawValue: number) ?? .unknown
      try coder.code(&documentation)
    }
  }

  private struct Synonym: Fields, Hashable {
    var entry = ConfigEntry()
    var source: Int8 = 0

    mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try entry.code(with: &coder)
      try coder.code(&source)
    }
  }
}

package struct IncrementalAlterConfigsRequest: KafkaRequest, Hashable {
  package static let api = KafkaAPI.incrementalAlterConfigs

  package var resources: [Resource] = []
  package var onlyChecks = false

  package init() {}

  package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
    try coder.code(&resources)
    try coder.code(&onlyChecks)
  }

  package struct Resource: Fields, Hashable {
    package var resource = ConfigResource()
    package var configs: [Config] = []

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try resource.code(with: &coder)
      try coder.code(&configs)
    }
  }

  package struct Config: Fields, Hashable {
    package enum Operation: Int8 {
      case set = 0
      case delete = 1
      case append = 2
      case subtract = 3
    }

    package var name = ""
    /// An ``Operation``, if it is known.
    package var operation: Int8 = 0
    package var value: String?

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try coder.code(&name)
      try coder.code(&operation)
      try coder.code(&value)
    }
  }

  package struct Response: Fields, Hashable {
    package var throttleMilliseconds: Int32 = 0
    package var results: [Result] = []

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try coder.code(&throttleMilliseconds)
      try coder.code(&results)
    }
  }

  package struct Result: Fields, Hashable, ExplainedResult {
    package var error = KafkaErrorCode.none
    package var message: String?
    package var resource = ConfigResource()

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try error.code(with: &coder)
      try coder.code(&message)
      try resource.code(with: &coder)
    }
  }
}

/// Replaces all settings at once, as older tools do.
package struct AlterConfigsRequest: KafkaRequest, Hashable {
  package static let api = KafkaAPI.alterConfigs

  package var resources: [Resource] = []
  package var onlyChecks = false

  package init() {}

  package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
    try coder.code(&resources)
    try coder.code(&onlyChecks)
  }

  package struct Resource: Fields, Hashable {
    package var resource = ConfigResource()
    package var configs: [ConfigEntry] = []

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try resource.code(with: &coder)
      try coder.code(&configs)
    }
  }

  package typealias Response = IncrementalAlterConfigsRequest.Response
}

/// Lists the resources that have settings (KIP-1142).
package struct ListConfigResourcesRequest: KafkaRequest, Hashable {
  package static let api = KafkaAPI.listConfigResources

  /// The types of ``ConfigResource``; empty: all.
  package var types: [Number<Int8>] = []

  package init() {}

  package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
    // Version 0 lists only the subscriptions to clients' metrics.
    if coder.version >= 1 { try coder.code(&types) } else { types = [Number(ConfigResource.clientMetrics)] }
  }

  package struct Response: Fields, Hashable {
    package var throttleMilliseconds: Int32 = 0
    package var error = KafkaErrorCode.none
    package var resources: [Resource] = []

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try coder.code(&throttleMilliseconds)
      try error.code(with: &coder)
      try coder.code(&resources)
    }
  }

  package struct Resource: Fields, Hashable {
    package var name = ""
    package var type = ConfigResource.clientMetrics

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try coder.code(&name)
      if coder.version >= 1 { try coder.code(&type) }
    }
  }
}
