package import LogFormat

package struct Topic: Hashable, Sendable {
  package let id: TopicID
  package internal(set) var name: TopicName
  package internal(set) var partitions: Partitions
  package internal(set) var settings: TopicSettings
  /// nil unless it was deleted and can still come back.
  package internal(set) var deletedAt: Timestamp?

  /// The numbers of a topic's partitions, by their indexes: "partition 3 of orders" is `partitions[3]`.
  package struct Partitions: RandomAccessCollection, Hashable, Sendable {
    /// By itself, because most topics of a cluster that has thousands of them have no other partition: an array would
    /// cost more than all the rest.
    private let first: PartitionNumber
    private var others: [PartitionNumber]

    /// The partitions of topic `log`.
    package static let log = Partitions([.log])

    /// - Parameter numbers: one at least.
    init(_ numbers: some Collection<PartitionNumber>) {
      guard let first = numbers.first else { preconditionFailure("a topic without partitions") }
      self.first = first
      others = Array(numbers.dropFirst())
    }

    package mutating func append(contentsOf numbers: some Collection<PartitionNumber>) {
      others.append(contentsOf: numbers)
    }

    package var startIndex: Int { 0 }
    package var endIndex: Int { others.count + 1 }
    package subscript(index: Int) -> PartitionNumber { index == 0 ? first : others[index - 1] }
  }
}
