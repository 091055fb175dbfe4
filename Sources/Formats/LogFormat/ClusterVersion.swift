/// The set of features that all members of a cluster support. A cluster begins a version with an entry of its log, and
/// there is no way back behind it.
///
/// Members are replaced one at a time, so that for a while some can do more than others. A new feature waits for the
/// version that has it.
package struct ClusterVersion: RawRepresentable, Comparable, Hashable, Sendable, CustomStringConvertible {
  package let rawValue: UInt32

  package init(rawValue: UInt32) {
    self.rawValue = rawValue
  }

  /// One log of values.
  package static let log = ClusterVersion(rawValue: 1)
  /// Topics.
  package static let topics = ClusterVersion(rawValue: 2)
  /// Settings, users and limits in the log, Kafka 4's groups and transactions, mirrors, and records in object storage.
  package static let version3 = ClusterVersion(rawValue: 3)
  /// Queues, settings of groups, and holds and erasure in the log.
  package static let version4 = ClusterVersion(rawValue: 4)
  /// Schemas, queue locks in the log, learners that followers feed, the proof of an archive's history, and large
  /// manifests.
  package static let version5 = ClusterVersion(rawValue: 5)
  /// Merges that keep a batch's codec and remove finished jobs anywhere, and fields for the notes of queues.
  package static let version6 = ClusterVersion(rawValue: 6)
  /// The data of earlier versions is read, and its cluster raised to this version before any client is served.
  package static let oldestServed = version6
  /// New clusters begin with this version.
  package static let newest = version6

  package var description: String { String(rawValue) }

  package static func < (left: Self, right: Self) -> Bool { left.rawValue < right.rawValue }
}
