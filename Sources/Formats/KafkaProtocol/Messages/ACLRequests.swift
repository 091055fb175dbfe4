/// The resources that an ACL is about. Types have Kafka's numbers.
package struct ACLResourceFields: Fields, Hashable {
  package var type: Int8 = 0
  package var name = ""
  package var patternType: Int8 = 0

  package init() {}

  package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
    try coder.code(&type)
    try coder.code(&name)
    try coder.code(&patternType)
  }
}

/// The rest of an ACL.
package struct ACLEntryFields: Fields, Hashable {
  package var principal = ""
  package var host = ""
  package var operation: Int8 = 0
  package var permission: Int8 = 0

  package init() {}

  package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
    try coder.code(&principal)
    try coder.code(&host)
    try coder.code(&operation)
    try coder.code(&permission)
  }
}

/// Selects ACLs. A text that is nil, and the number 1, stand for any value.
package struct ACLFilterFields: Fields, Hashable {
  package var resourceType: Int8 = 0
  package var name: String?
  /// 2: all ACLs that apply to the name.
  package var patternType: Int8 = 0
  package var principal: String?
  package var host: String?
  package var operation: Int8 = 0
  package var permission: Int8 = 0

  package init() {}

  package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
    try coder.code(&resourceType)
    try coder.code(&name)
    try coder.code(&patternType)
    try coder.code(&principal)
    try coder.code(&host)
    try coder.code(&operation)
    try coder.code(&permission)
  }
}

/// Lists ACLs.
package struct DescribeACLsRequest: KafkaRequest, Hashable {
  package static let api = KafkaAPI.describeACLs

  package var filter = ACLFilterFields()

  package init() {}

  package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
    try filter.code(with: &coder)
  }

  package struct Resource: Fields, Hashable {
    package var resource = ACLResourceFields()
    package var entries: [ACLEntryFields] = []

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try resource.code(with: &coder)
      try coder.code(&entries)
    }
  }

  package struct Response: Fields, Hashable, ExplainedResult {
    private var throttleMilliseconds: Int32 = 0
    package var error = KafkaErrorCode.none
    package var message: String?
    package var resources: [Resource] = []

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try coder.code(&throttleMilliseconds)
      try error.code(with: &coder)
      try coder.code(&message)
      try coder.code(&resources)
    }
  }
}

/// Adds ACLs.
package struct CreateACLsRequest: KafkaRequest, Hashable {
  package static let api = KafkaAPI.createACLs

  package var creations: [Creation] = []

  package init() {}

  package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
    try coder.code(&creations)
  }

  package struct Creation: Fields, Hashable {
    package var resource = ACLResourceFields()
    package var entry = ACLEntryFields()

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try resource.code(with: &coder)
      try entry.code(with: &coder)
    }
  }

  package struct Result: Fields, Hashable, ExplainedResult {
    package var error = KafkaErrorCode.none
    package var message: String?

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try error.code(with: &coder)
      try coder.code(&message)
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

/// Removes the ACLs that filters select.
package struct DeleteACLsRequest: KafkaRequest, Hashable {
  package static let api = KafkaAPI.deleteACLs

  package var filters: [ACLFilterFields] = []

  package init() {}

  package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
    try coder.code(&filters)
  }

  package struct Deleted: Fields, Hashable {
    package var error = KafkaErrorCode.none
    package var message: String?
    package var resource = ACLResourceFields()
    package var entry = ACLEntryFields()

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try error.code(with: &coder)
      try coder.code(&message)
      try resource.code(with: &coder)
      try entry.code(with: &coder)
    }
  }

  package struct Result: Fields, Hashable, ExplainedResult {
    package var error = KafkaErrorCode.none
    package var message: String?
    package var deleted: [Deleted] = []

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try error.code(with: &coder)
      try coder.code(&message)
      try coder.code(&deleted)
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
