/// Sets the levels of the features that ApiVersions lists (KIP-584).
package struct UpdateFeaturesRequest: KafkaRequest, Hashable {
  package static let api = KafkaAPI.updateFeatures

  private var timeoutMilliseconds: Int32 = 60_000
  package var updates: [Update] = []
  private var validatesOnly = false

  package init() {}

  package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
    try coder.code(&timeoutMilliseconds)
    try coder.code(&updates)
    if coder.version >= 1 { try coder.code(&validatesOnly) }
  }

  package struct Update: Fields, Hashable {
    /// An upgrade, a downgrade that loses nothing, and one that may.
    package static let kinds: ClosedRange<Int8> = 1...3

    package var feature = ""
    /// 0 turns the feature off.
    package var level: Int16 = 0
    private var allowsDowngrade = false
    package var kind = Self.kinds.lowerBound

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try coder.code(&feature)
      try coder.code(&level)
      if coder.version == 0 { try coder.code(&allowsDowngrade) } else { try coder.code(&kind) }
    }
  }

  package struct Response: Fields, Hashable, ExplainedResult {
    private var throttleMilliseconds: Int32 = 0
    package var error = KafkaErrorCode.none
    package var message: String?
    /// Empty after an error, which holds for all features.
    package var results: [FeatureResult] = []

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try coder.code(&throttleMilliseconds)
      try error.code(with: &coder)
      try coder.code(&message)
      if coder.version <= 1 { try coder.code(&results) }
    }
  }

  package struct FeatureResult: Fields, Hashable {
    package var feature = ""
    private var error = KafkaErrorCode.none
    private var message: String?

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try coder.code(&feature)
      try error.code(with: &coder)
      try coder.code(&message)
    }
  }
}
