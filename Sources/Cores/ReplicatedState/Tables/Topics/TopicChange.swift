package import LogFormat

/// A change of topics, as an entry of the log has it. See ``TopicTable/verdict(on:)`` for what can be applied.
package enum TopicChange: Hashable, Sendable {
  case create(id: TopicID, name: TopicName, partitions: Int, settings: TopicSettings)
  /// - Parameters:
  ///   - partitions: how many there are from now on; nil leaves them.
  ///   - settings: in place of all that the topic has; nil leaves them.
  case alter(id: TopicID, partitions: Int?, settings: TopicSettings?)
  /// For good, also after `softDelete`.
  case delete(id: TopicID)
  /// Frees its name and hides it. Its records, and the offsets of groups in it, stay. Cluster version 3.
  case softDelete(id: TopicID)
  /// Brings it back under this name. Cluster version 3.
  case undelete(id: TopicID, name: TopicName)
  /// Records before these offsets are kept no longer; entries before `index` hold nothing that is needed.
  ///
  /// The table does not know where `log` and the entries end: who proposes this does.
  case moveStarts(log: Offset, index: LogIndex, partitions: [PartitionNumber: Offset])

  /// A leader's decision on a requested change.
  package enum Verdict: Hashable, Sendable {
    /// Propose it.
    case next
    /// It is already so: answer as if it had been done now.
    case done
    case refused(TopicRefusal)
  }
}
