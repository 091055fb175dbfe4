package import KafkaClient
import LogFormat
package import ReplicatedState
import Synchronization

/// A source whose topics appear under the names that they have here.
///
/// A topic that was copied is known by its ID, so only its first copier needs to be told its name.
package final class RenamedSource: KafkaReader {
  private struct Names {
    var here: [String: String] = [:]
    var there: [String: String] = [:]

    func toHere(_ partition: KafkaPartition) -> KafkaPartition {
      KafkaPartition(here[partition.topic] ?? partition.topic, partition.index)
    }

    func toThere(_ partition: KafkaPartition) -> KafkaPartition {
      KafkaPartition(there[partition.topic] ?? partition.topic, partition.index)
    }
  }

  private let source: any KafkaReader
  private let given: [String: String]
  private let copied: [TopicID: String]
  /// As of the last answer of ``cluster()``.
  private let current = Mutex(Names())

  /// - Parameter renames: from the source's names to those here.
  package init(_ source: any KafkaReader, renames: [String: String], copied: [MirrorView.Topic]) {
    (self.source, given) = (source, renames)
    let known = copied.filter { $0.source.topic != TopicID(high: 0, low: 0) }
    self.copied = Dictionary(known.map { ($0.source.topic, $0.name) }) { first, _ in first }
  }

  private var names: Names { current.withLock { $0 } }

  package func cluster() async throws -> KafkaClusterView {
    var (cluster, names, taken) = (try await source.cluster(), Names(), Set<String>())
    for (index, topic) in cluster.topics.enumerated() {
      let name = given[topic.name] ?? copied[TopicID(bytes: topic.id)] ?? topic.name
      guard taken.insert(name).inserted else {
        throw KafkaClientError(
          isTransient: false,
          "two of the source's topics would be named \(name) here: give one another name with --rename")
      }
      guard name != topic.name else { continue }
      (names.here[topic.name], names.there[name], cluster.topics[index].name) = (name, topic.name, name)
    }
    current.withLock { [names] in $0 = names }
    return cluster
  }

  package func offsets(
    _ bound: KafkaBound, of partitions: [KafkaPartition]
  ) async throws -> [KafkaPartition: Result<Int64, KafkaClientError>] {
    let names = names
    return try await source.offsets(bound, of: partitions.map(names.toThere)).mapKeys(names.toHere)
  }

  package func fetch(
    _ positions: [KafkaPosition], from broker: Int32, maximumBytes: Int, maximumPartitionBytes: Int, wait: Duration
  ) async throws -> [KafkaPartition: Result<KafkaFetched, KafkaClientError>] {
    let names = names
    return try await source.fetch(
      positions.map { KafkaPosition(names.toThere($0.partition), topicID: $0.topicID, offset: $0.offset) },
      from: broker,
      maximumBytes: maximumBytes, maximumPartitionBytes: maximumPartitionBytes, wait: wait
    ).mapKeys(names.toHere)
  }

  package func epochEnds(
    _ epochs: [KafkaPartition: Int32]
  ) async throws -> [KafkaPartition: Result<(epoch: Int32, end: Int64), KafkaClientError>] {
    let names = names
    return try await source.epochEnds(epochs.mapKeys(names.toThere)).mapKeys(names.toHere)
  }

  package func settings(of topics: [String]) async throws -> [String: Result<[KafkaSetting], KafkaClientError>] {
    let names = names
    return try await source.settings(of: topics.map { names.there[$0] ?? $0 }).mapKeys { names.here[$0] ?? $0 }
  }

  package func groups() async throws -> [KafkaGroup] { try await source.groups() }

  package func committedOffsets(
    of groups: [String]
  ) async throws -> [String: Result<[KafkaPartition: KafkaCommittedOffset], KafkaClientError>] {
    let names = names
    return try await source.committedOffsets(of: groups).mapValues { $0.map { $0.mapKeys(names.toHere) } }
  }

  package func startOffsets(
    ofShareGroups groups: [String]
  ) async throws -> [String: Result<[KafkaPartition: KafkaCommittedOffset], KafkaClientError>] {
    let names = names
    return try await source.startOffsets(ofShareGroups: groups).mapValues { $0.map { $0.mapKeys(names.toHere) } }
  }

  package func sizes(of partitions: [KafkaPartition]) async throws -> [KafkaPartition: Int64] {
    let names = names
    return try await source.sizes(of: partitions.map(names.toThere)).mapKeys(names.toHere)
  }

  /// An ACL that names a topic literally follows it. One whose prefix the topic leaves is repeated for the new name.
  package func acls() async throws -> [KafkaACL] {
    let renames = names.here
    return try await source.acls().flatMap { acl -> [KafkaACL] in
      func literal(_ name: String) -> KafkaACL {
        var copy = acl
        copy.name = name
        copy.patternType = ACL.PatternType.literal.rawValue
        return copy
      }
      guard acl.resourceType == ACL.ResourceType.topic.rawValue else { return [acl] }
      if acl.patternType == ACL.PatternType.literal.rawValue { return [literal(renames[acl.name] ?? acl.name)] }
      return [acl] + renames.filter { $0.hasPrefix(acl.name) && !$1.hasPrefix(acl.name) }.values.map(literal)
    }
  }

  package func quotas() async throws -> [KafkaQuota] { try await source.quotas() }
}

extension Dictionary {
  fileprivate func mapKeys(_ transform: (Key) -> Key) -> Self { Self(map { (transform($0.key), $0.value) }) { $1 } }
}
