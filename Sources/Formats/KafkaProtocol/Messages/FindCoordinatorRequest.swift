/// Asks which server looks after a group, or after a producer's transactions.
package struct FindCoordinatorRequest: KafkaRequest, Hashable {
  package static let api = KafkaAPI.findCoordinator

  package enum Kind: Int8, Sendable {
    case group = 0
    case transaction = 1
  }

  /// A ``Kind``, if it is known.
  package var kind = Kind.group.rawValue
  /// The names of the groups or of the producers; one before version 4.
  package var keys: [Text] = []

  package init() {}

  package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
    if coder.version >= 4 {
      try coder.code(&kind)
      return try coder.code(&keys)
    }
    var key = keys.first ?? Text()
    try key.code(with: &coder)
    keys = [key]
    if coder.version >= 1 { try coder.code(&kind) }
  }

  package struct Response: Fields, Hashable {
    package var throttleMilliseconds: Int32 = 0
    /// In the order of the keys.
    package var coordinators: [Coordinator] = []

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      if coder.version >= 1 { try coder.code(&throttleMilliseconds) }
      if coder.version >= 4 { return try coder.code(&coordinators) }
      var coordinator = coordinators.first ?? Coordinator()
      try coordinator.code(with: &coder)
      coordinators = [coordinator]
    }
  }

  package struct Coordinator: Fields, Hashable {
    package var key = ""
    package var broker: Int32 = -1
    package var host = ""
    package var port: Int32 = -1
    package var error = KafkaErrorCode.none
    package var message: String?

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      let isAmongOthers = coder.version >= 4
      if isAmongOthers { try coder.code(&key) } else { try codeError(with: &coder) }
      try coder.code(&broker)
      try coder.code(&host)
      try coder.code(&port)
      if isAmongOthers { try codeError(with: &coder) }
    }

    private mutating func codeError(with coder: inout some FieldCoder) throws(MalformedFields) {
      try error.code(with: &coder)
      if coder.version >= 1 { try coder.code(&message) }
    }
  }
}
