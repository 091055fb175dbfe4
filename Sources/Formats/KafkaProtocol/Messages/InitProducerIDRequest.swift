/// Asks for a number by which a producer's retries are told from new batches.
package struct InitProducerIDRequest: KafkaRequest, Hashable {
  package static let api = KafkaAPI.initProducerID

  package var transactionalID: String?
  package var transactionTimeoutMilliseconds: Int32 = 0
  /// The producer's previous ID, or -1 if it had none.
  package var producerID: Int64 = -1
  package var epoch: Int16 = -1

  package init() {}

  package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
    try coder.code(&transactionalID)
    try coder.code(&transactionTimeoutMilliseconds)
    if coder.version >= 3 {
      try coder.code(&producerID)
      try coder.code(&epoch)
    }
  }

  package struct Response: Fields, Hashable {
    package var throttleMilliseconds: Int32 = 0
    package var error = KafkaErrorCode.none
    package var producerID: Int64 = -1
    package var epoch: Int16 = -1

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try coder.code(&throttleMilliseconds)
      try error.code(with: &coder)
      try coder.code(&producerID)
      try coder.code(&epoch)
    }
  }
}
