/// Mistakes that a node has made or could make, to show that the simulation of whole nodes finds them.
///
/// Only debug builds can switch one on.
package enum PlantedNodeFault: String, CaseIterable, Sendable {
  /// A batch of a transaction is taken for a retry of an aborted one with the same sequence.
  case retryOfAbortedBatch
  /// A batch is accepted though the table of producers is too full to remember it.
  case producerNotRemembered
  /// A change of a topic's settings starts from the committed ones, and undoes a change that is in flight.
  case staleSettings
  /// Metadata shows a leader epoch before its leader is known.
  case epochWithoutLeader
  /// The archive is continued by a log that has another history.
  case archiveHistoryUnchecked
  /// A full disk merges no sooner than an empty one, so deleting a topic frees nothing.
  case fullDiskFreesNothing
  /// Next offsets leave out records that are not committed.
  case offsetsOfCommittedRecords
  /// A topic is written to while its deletion is not committed.
  case writesToDeletedTopics
  /// A retry of a batch that is not committed counts as new.
  case retriesOfCommittedBatchesOnly
  /// A new leader forgets what its log has and nobody committed.
  case leaderKnowsCommittedOnly
  /// A log that is replaced by a snapshot begins without topics.
  case startWithoutState
  /// A member of a group gets a partition that another member has not released yet.
  case assignedBeforeRelease
  /// A new coordinator assigns a group's partitions from scratch.
  case newLeaderReassigns
  /// A connection keeps the rights that it began with.
  case rightsOfLogin
  /// The condition of an append is compared with the committed records, and not with all that were proposed.
  case conditionOnCommitted
  /// After a loss of power, a node votes as if its disk had kept all that it acknowledged.
  case tailTrustedAfterPowerLoss
  /// A node serves a compacted topic without asking the leader whether it has missed a compaction.
  case compactedReadsUnconfirmed
  /// A node says "not found" and "denied" from its own tables, however old they are.
  case refusalsUnconfirmed
  /// A node that is cut off serves reads for ever.
  case endlessLease
  /// A leader never recalls the consumers that it has sent to followers.
  case movedConsumersStay
  /// A follower keeps its consumers for as long as it gets any entries, however late.
  case laggingFollowerKeepsConsumers
  /// A member sends a call again after it has lost the connection over which it had forwarded it.
  case forwardedCallRepeated
  /// A forwarded call waits for its answer although its leader has a successor.
  case forwardedCallOutlivesTerm
  /// A member keeps a connection to its leader although all packets of it are dropped.
  case silentConnectionKept
  /// The leader serves a forwarded call with the rights of the member that has sent it.
  case forwardedWithMembersRights
  /// A leader ends holds and delays by its own clock.
  case ownClockDecides
  /// A recovered or restored cluster goes on with the transactions of the old one.
  case newClusterFencesNobody

  #if PLANTED_BUGS
  @TaskLocal package static var planted: PlantedNodeFault?

  package var isPlanted: Bool { Self.planted == self }
  #else
  @inline(__always) package var isPlanted: Bool { false }
  #endif
}
