/// A partition as a request names it.
package struct PartitionName: Hashable, Sendable {
  package var topic: String
  package var index: Int

  package init(topic: String, index: Int) { (self.topic, self.index) = (topic, index) }
}

/// The errors of a request that names many partitions.
package struct PartitionErrors: Sendable {
  /// By the partition's position in the request.
  package var byPosition: [Int: BrokerError] = [:]
  /// For each partition that has none of its own.
  package var shared: BrokerError?

  package init(shared: BrokerError? = nil) { self.shared = shared }

  /// Errors are large and come for whole topics, so growing the dictionary would take most of a wide request's time.
  mutating func set(_ error: BrokerError, at position: Int, of count: Int) {
    if byPosition.isEmpty { byPosition.reserveCapacity(count - position) }
    byPosition[position] = error
  }

  func sharing(_ error: BrokerError?) -> Self {
    var errors = self
    errors.shared = error
    return errors
  }
}
