package import NIOCore

/// Lists the users that have a password, without its keys.
package struct DescribeUserScramCredentialsRequest: KafkaRequest, Hashable {
  package static let api = KafkaAPI.describeUserScramCredentials

  /// nil or empty: all of them.
  package var users: [User]?

  package init() {}

  package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
    try coder.code(&users)
  }

  package struct User: Fields, Hashable {
    package var name = ""

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try coder.code(&name)
    }
  }

  package struct Credential: Fields, Hashable {
    package var mechanism: Int8 = 0
    package var iterations: Int32 = 0

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try coder.code(&mechanism)
      try coder.code(&iterations)
    }
  }

  package struct Result: Fields, Hashable, ExplainedResult {
    package var user = ""
    package var error = KafkaErrorCode.none
    package var message: String?
    package var credentials: [Credential] = []

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try coder.code(&user)
      try error.code(with: &coder)
      try coder.code(&message)
      try coder.code(&credentials)
    }
  }

  package struct Response: Fields, Hashable, ExplainedResult {
    private var throttleMilliseconds: Int32 = 0
    package var error = KafkaErrorCode.none
    package var message: String?
    package var results: [Result] = []

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try coder.code(&throttleMilliseconds)
      try error.code(with: &coder)
      try coder.code(&message)
      try coder.code(&results)
    }
  }
}

/// Sets and removes passwords.
package struct AlterUserScramCredentialsRequest: KafkaRequest, Hashable {
  package static let api = KafkaAPI.alterUserScramCredentials

  package var deletions: [Deletion] = []
  package var upsertions: [Upsertion] = []

  package init() {}

  package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
    try coder.code(&deletions)
    try coder.code(&upsertions)
  }

  package struct Deletion: Fields, Hashable {
    package var user = ""
    package var mechanism: Int8 = 0

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try coder.code(&user)
      try coder.code(&mechanism)
    }
  }

  package struct Upsertion: Fields, Hashable {
    package var user = ""
    package var mechanism: Int8 = 0
    package var iterations: Int32 = 0
    package var salt = ByteBuffer()
    /// It suffices to log in, so only the keys that follow from it are stored.
    package var saltedPassword = ByteBuffer()

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try coder.code(&user)
      try coder.code(&mechanism)
      try coder.code(&iterations)
      try coder.code(&salt)
      try coder.code(&saltedPassword)
    }
  }

  package struct Result: Fields, Hashable, ExplainedResult {
    package var user = ""
    package var error = KafkaErrorCode.none
    package var message: String?

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try coder.code(&user)
      try error.code(with: &coder)
      try coder.code(&message)
    }
  }

  package struct Response: Fields, Hashable {
    private var throttleMilliseconds: Int32 = 0
    /// One for each user.
    package var results: [Result] = []

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try coder.code(&throttleMilliseconds)
      try coder.code(&results)
    }
  }
}
