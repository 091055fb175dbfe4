package import KafkaProtocol
package import NIOCore

/// The operations that a mirror needs from its source. None of them changes the source.
///
/// A call tries once. It throws a ``KafkaClientError`` if it has no answer at all, and else reports errors for each
/// partition or group.
package protocol KafkaReader: Sendable {
  /// Asks for all topics, and remembers the leaders for the other calls.
  func cluster() async throws -> KafkaClusterView
  /// The first offset, the end, or the last stable offset. Asks each partition's leader.
  func offsets(
    _ bound: KafkaBound, of partitions: [KafkaPartition]
  ) async throws -> [KafkaPartition: Result<Int64, KafkaClientError>]
  /// One `read_committed` fetch from one broker, on a connection that only fetches. Partitions are served in the order given.
  func fetch(
    _ positions: [KafkaPosition], from broker: Int32, maximumBytes: Int, maximumPartitionBytes: Int, wait: Duration
  ) async throws -> [KafkaPartition: Result<KafkaFetched, KafkaClientError>]
  /// For each partition, the newest leader epoch that is not above the given one, and the offset at which it ends.
  func epochEnds(
    _ epochs: [KafkaPartition: Int32]
  ) async throws -> [KafkaPartition: Result<(epoch: Int32, end: Int64), KafkaClientError>]
  /// The effective settings of topics, the broker's defaults too.
  func settings(of topics: [String]) async throws -> [String: Result<[KafkaSetting], KafkaClientError>]
  /// The consumer groups and share groups of all brokers.
  func groups() async throws -> [KafkaGroup]
  /// The committed offsets of groups. A group with offsets in an open transaction fails with UNSTABLE_OFFSET_COMMIT.
  func committedOffsets(
    of groups: [String]
  ) async throws -> [String: Result<[KafkaPartition: KafkaCommittedOffset], KafkaClientError>]
  /// The first unfinished offsets of share groups. An offset is -1 in a partition for which the source has stored no start yet.
  func startOffsets(
    ofShareGroups groups: [String]
  ) async throws -> [String: Result<[KafkaPartition: KafkaCommittedOffset], KafkaClientError>]
  /// The bytes of each partition on its leader's disk. Partitions for which no broker tells are left out.
  func sizes(of partitions: [KafkaPartition]) async throws -> [KafkaPartition: Int64]
  /// All ACLs; none if the cluster has no access control.
  func acls() async throws -> [KafkaACL]
  func quotas() async throws -> [KafkaQuota]
}

package struct KafkaPartition: Hashable, Comparable, Sendable, CustomStringConvertible {
  package var topic: String
  package var index: Int32

  package init(_ topic: String, _ index: Int32) { (self.topic, self.index) = (topic, index) }

  package static func < (left: Self, right: Self) -> Bool { (left.topic, left.index) < (right.topic, right.index) }
  package var description: String { "\(topic)-\(index)" }
}

package struct KafkaClusterView: Sendable {
  package struct Topic: Sendable {
    package var name: String
    /// 16 bytes; all zero if the cluster has no topic IDs.
    package var id: [UInt8]
    package var isInternal: Bool
    /// The leader of each partition, by index; nil while there is none.
    package var leaders: [Int32?]

    package init(name: String, id: [UInt8], isInternal: Bool = false, leaders: [Int32?]) {
      (self.name, self.id, self.isInternal, self.leaders) = (name, id, isInternal, leaders)
    }
  }

  package var id: String
  package var topics: [Topic]

  package init(id: String, topics: [Topic]) { (self.id, self.topics) = (id, topics) }
}

package enum KafkaBound: Sendable { case start, end, stableEnd }

package struct KafkaPosition: Hashable, Sendable {
  package var partition: KafkaPartition
  /// Fetch names the topic by this ID where the broker can, so that a topic that was created again is not read by mistake.
  package var topicID: [UInt8]
  package var offset: Int64

  package init(_ partition: KafkaPartition, topicID: [UInt8], offset: Int64) {
    (self.partition, self.topicID, self.offset) = (partition, topicID, offset)
  }
}

package struct KafkaFetched: Sendable {
  package var start: Int64
  package var stableEnd: Int64
  package var end: Int64
  package var aborted: [(producer: Int64, firstOffset: Int64)]
  /// As the broker sent them: the last batch may be cut off.
  package var batches: ByteBuffer

  package init(
    start: Int64, stableEnd: Int64, end: Int64, aborted: [(producer: Int64, firstOffset: Int64)], batches: ByteBuffer
  ) {
    (self.start, self.stableEnd, self.end, self.aborted, self.batches) = (start, stableEnd, end, aborted, batches)
  }
}

package struct KafkaSetting: Hashable, Sendable {
  package var name: String
  package var value: String
  /// Whether the topic itself sets it.
  package var isOverride: Bool

  package init(_ name: String, _ value: String, isOverride: Bool) {
    (self.name, self.value, self.isOverride) = (name, value, isOverride)
  }
}

package struct KafkaGroup: Hashable, Sendable {
  package var id: String
  package var hasMembers: Bool
  /// Such a group has no committed offsets (KIP-932).
  package var isShareGroup: Bool

  package init(id: String, hasMembers: Bool, isShareGroup: Bool = false) {
    (self.id, self.hasMembers, self.isShareGroup) = (id, hasMembers, isShareGroup)
  }
}

package struct KafkaCommittedOffset: Hashable, Sendable {
  package var offset: Int64
  package var metadata: String

  package init(offset: Int64, metadata: String) { (self.offset, self.metadata) = (offset, metadata) }
}

/// With the numbers of Kafka's protocol.
package struct KafkaACL: Hashable, Sendable {
  package var resourceType: Int8
  package var name: String
  package var patternType: Int8
  package var principal: String
  package var host: String
  package var operation: Int8
  package var permission: Int8

  package init(
    resourceType: Int8, name: String, patternType: Int8, principal: String, host: String, operation: Int8,
    permission: Int8
  ) {
    (self.resourceType, self.name, self.patternType) = (resourceType, name, patternType)
    (self.principal, self.host, self.operation, self.permission) = (principal, host, operation, permission)
  }
}

/// With Kafka's names.
package struct KafkaQuota: Sendable {
  /// A part without a name is the default for its type.
  package var entity: [(type: String, name: String?)]
  package var key: String
  package var value: Double

  package init(entity: [(type: String, name: String?)], key: String, value: Double) {
    (self.entity, self.key, self.value) = (entity, key, value)
  }
}

package struct KafkaClientError: Error, Hashable, Sendable, CustomStringConvertible {
  /// The broker's, if it answered with one.
  package var code: KafkaErrorCode?
  /// Whether trying again can help without a person: a broker that is away or no longer leads, but not a wrong password.
  package var isTransient: Bool
  /// A message that says what went wrong, where, and what to do.
  package var description: String

  package init(code: KafkaErrorCode? = nil, isTransient: Bool, _ description: String) {
    (self.code, self.isTransient, self.description) = (code, isTransient, description)
  }
}
