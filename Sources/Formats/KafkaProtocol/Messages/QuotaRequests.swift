/// A part of the entity that a quota is for.
package struct QuotaEntityPart: Fields, Hashable {
  /// `user`, `client-id` or `ip`.
  package var type = ""
  /// nil: the default.
  package var name: String?

  package init() {}

  package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
    try coder.code(&type)
    try coder.code(&name)
  }
}

/// Lists quotas.
package struct DescribeClientQuotasRequest: KafkaRequest, Hashable {
  package static let api = KafkaAPI.describeClientQuotas

  package var components: [Component] = []
  /// Whether entities with other parts than `components` are left out.
  package var isStrict = false

  package init() {}

  package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
    try coder.code(&components)
    try coder.code(&isStrict)
  }

  package struct Component: Fields, Hashable {
    package var type = ""
    /// 0: the name in `match`; 1: the default; 2: any.
    package var matchType: Int8 = 0
    package var match: String?

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try coder.code(&type)
      try coder.code(&matchType)
      try coder.code(&match)
    }
  }

  package struct Value: Fields, Hashable {
    package var key = ""
    package var value = 0.0

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try coder.code(&key)
      try coder.code(&value)
    }
  }

  package struct Entry: Fields, Hashable {
    package var entity: [QuotaEntityPart] = []
    package var values: [Value] = []

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try coder.code(&entity)
      try coder.code(&values)
    }
  }

  package struct Response: Fields, Hashable, ExplainedResult {
    private var throttleMilliseconds: Int32 = 0
    package var error = KafkaErrorCode.none
    package var message: String?
    /// nil after an error.
    package var entries: [Entry]?

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try coder.code(&throttleMilliseconds)
      try error.code(with: &coder)
      try coder.code(&message)
      try coder.code(&entries)
    }
  }
}

/// Sets and removes quotas.
package struct AlterClientQuotasRequest: KafkaRequest, Hashable {
  package static let api = KafkaAPI.alterClientQuotas

  package var entries: [Entry] = []
  package var onlyChecks = false

  package init() {}

  package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
    try coder.code(&entries)
    try coder.code(&onlyChecks)
  }

  package struct Operation: Fields, Hashable {
    package var key = ""
    package var value = 0.0
    package var removes = false

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try coder.code(&key)
      try coder.code(&value)
      try coder.code(&removes)
    }
  }

  package struct Entry: Fields, Hashable {
    package var entity: [QuotaEntityPart] = []
    package var operations: [Operation] = []

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try coder.code(&entity)
      try coder.code(&operations)
    }
  }

  package struct Result: Fields, Hashable, ExplainedResult {
    package var error = KafkaErrorCode.none
    package var message: String?
    package var entity: [QuotaEntityPart] = []

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try error.code(with: &coder)
      try coder.code(&message)
      try coder.code(&entity)
    }
  }

  package struct Response: Fields, Hashable {
    private var throttleMilliseconds: Int32 = 0
    package var results: [Result] = []

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try coder.code(&throttleMilliseconds)
      try coder.code(&results)
    }
  }
}

extension FieldCoder {
  fileprivate mutating func code(_ number: inout Double) throws(MalformedFields) {
    var bits = number.bitPattern
    try code(&bits)
    number = Double(bitPattern: bits)
  }
}
