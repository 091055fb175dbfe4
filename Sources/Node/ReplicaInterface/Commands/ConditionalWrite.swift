package import LogFormat
package import ReplicatedState

/// Records, and the offsets of a group, that are written only if partitions end where the writer expects.
package struct ConditionalWrite: Sendable {
  /// At most one for each partition, none for `log`, and none of a producer that numbers its records.
  package var writes: [TopicWrite]
  /// The offset that each partition's next record must get. These need not be the partitions that are written.
  package var expectedEnds: [PartitionNumber: Offset]
  package var commit: (group: String, offsets: [PartitionNumber: CommittedOffset])?
  /// The changes of tables that take effect with the records, such as acknowledgements.
  package var tableChanges: [AnyTableChange] = []
  /// The entry may exceed its limit by so many bytes, for what the server itself writes. Peers accept 64 MiB and 64 KiB.
  package var extraBytes = 0
  package var spacePriority = SpacePriority.producer

  package init(
    writes: [TopicWrite], expectedEnds: [PartitionNumber: Offset],
    commit: (group: String, offsets: [PartitionNumber: CommittedOffset])? = nil
  ) {
    self.writes = writes
    self.expectedEnds = expectedEnds
    self.commit = commit
  }

  package var recordCount: Int { writes.reduce(0) { $0 + Int($1.count) } }
}
