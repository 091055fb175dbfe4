package import LogFormat

/// The state that the log keeps for a topic that is a copy of another cluster's. The copier itself keeps nothing.
package struct MirroredTopic: Hashable, Sendable {
  package var source: MirrorSource
  /// Until then, only a copier writes to it.
  package internal(set) var isPromoted = false
  /// By index.
  package internal(set) var partitions: [MirroredPartition] = []
}

package struct MirrorSource: Hashable, Sendable {
  /// Fits a name in Kubernetes.
  package static let maximumNameBytes = 63
  /// The maximum length of the address or the cluster ID.
  package static let maximumTextBytes = 1024

  /// Names the topics that are copied together.
  package var mirror: String
  /// Bootstrap servers.
  package var address: String
  package var cluster: String
  /// All zero if the source has no topic IDs.
  package var topic: TopicID

  package init(mirror: String, address: String, cluster: String, topic: TopicID) {
    (self.mirror, self.address, self.cluster, self.topic) = (mirror, address, cluster, topic)
  }

  /// Kafka gives IDs to its topics when it is upgraded, so a missing one fits any.
  package func isTopic(_ id: TopicID) -> Bool { topic == id || [topic, id].contains(TopicID(high: 0, low: 0)) }

  /// nil for a valid name of a mirror.
  package static func problem(ofName name: String) -> String? {
    let isPlain = name.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "._-".contains($0)) }
    return isPlain && 1...maximumNameBytes ~= name.utf8.count
      ? nil : "the name of a mirror has 1 to \(maximumNameBytes) letters, digits, '.', '_' or '-'"
  }

  var problem: String? {
    max(address.utf8.count, cluster.utf8.count) > Self.maximumTextBytes
      ? "the source's address or ID has more than \(Self.maximumTextBytes) bytes: name fewer servers"
      : Self.problem(ofName: mirror)
  }
}

package struct MirroredPartition: Hashable, Sendable {
  /// The source's leader epoch of the last batch that was copied; -1: none.
  package var epoch: Int32 = -1
  /// When the copy last had all of the source's records. Kept only for compacted topics.
  package var completeAt = Timestamp(microseconds: 0)
  package var halt: MirrorHalt?
  /// Where copying began. No segment has the offsets before it.
  package var firstOffset = Offset(0)
  /// Behind the last copied record, once the topic is promoted.
  package var promotedEnd = Offset(0)

  package init(epoch: Int32 = -1, completeAt: Timestamp = Timestamp(microseconds: 0), halt: MirrorHalt? = nil) {
    (self.epoch, self.completeAt, self.halt) = (epoch, completeAt, halt)
  }
}

/// Why a partition waits for a person. Nothing is ever removed for it.
package enum MirrorHalt: UInt8, Sendable, CustomStringConvertible {
  case truncated = 1
  case tombstonesMissed = 2

  package var description: String {
    let cause =
      switch self {
      case .truncated: "the source has lost records that were copied, as after an unclean election"
      case .tombstonesMissed:
        "the copy was behind for longer than delete.retention.ms, so it may have a value and lack its tombstone"
      }
    return "\(cause): delete the topic here to copy it again, or keep it as it is with 'logctl mirror promote --force'"
  }
}
