/// Ends producers' transactions in partitions. Kafka's coordinators send it, and administrators do to abort a transaction (KIP-664).
package struct WriteTxnMarkersRequest: KafkaRequest, Hashable {
  package static let api = KafkaAPI.writeTxnMarkers

  package var markers: [Marker] = []

  package init() {}

  package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
    try coder.code(&markers)
  }

  package struct Marker: Fields, Hashable {
    package var producerID: Int64 = -1
    package var epoch: Int16 = -1
    package var commits = false
    package var topics: [TopicPartitions<Number<Int32>>] = []
    /// Kafka tells late markers of its own coordinators by these two. No coordinator sends this request here.
    private var coordinatorEpoch: Int32 = 0
    private var transactionVersion: Int8 = 0

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try coder.code(&producerID)
      try coder.code(&epoch)
      try coder.code(&commits)
      try coder.code(&topics)
      try coder.code(&coordinatorEpoch)
      if coder.version >= 2 { try coder.code(&transactionVersion) }
    }
  }

  package struct Response: Fields, Hashable {
    package var markers: [MarkerResult] = []

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try coder.code(&markers)
    }
  }

  package struct MarkerResult: Fields, Hashable {
    package var producerID: Int64 = -1
    package var topics: [TopicPartitions<PartitionOutcome>] = []

    package init() {}

    package mutating func code(with coder: inout some FieldCoder) throws(MalformedFields) {
      try coder.code(&producerID)
      try coder.code(&topics)
    }
  }
}
