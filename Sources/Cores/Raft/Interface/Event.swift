package import LogFormat

/// Names a proposal, a change or a read of the shell's, in its answer.
package struct RequestID: Hashable, Sendable {
  package let number: UInt64

  package init(_ number: UInt64) {
    self.number = number
  }
}

/// Names a read from the log that the shell was asked for.
package struct FetchID: Hashable, Sendable {
  package let number: UInt64
}

/// An input to a node's core.
package enum Event: Sendable {
  /// ``RaftCore/deadline`` has come.
  case timer
  case received(Message, from: Peer)
  /// Messages sent to the peer may not have arrived.
  case disconnected(Peer)
  /// Entries for the peer are still crossing a slow link, so its silence does not mean that they are lost.
  case transmitting(Peer)
  /// The ``LeaderHistory`` of that term's leader contradicts this log.
  case contradicted(in: Term)

  /// Append these batches, not yet stamped, one after the other.
  case propose([RecordBatch], RequestID)
  case change(MembershipChange, RequestID)
  /// nil: to whoever is the most caught up.
  case transferLeadership(to: NodeID?, RequestID)
  /// The process is about to end, so the node no longer asks for votes.
  case stopping
  /// Whether this node may learn of committed records late, because nobody reads them here.
  case relaxCommitNotices(Bool)
  /// All members understand feeds, so a leader may have followers feed its learners.
  case allowFeeds
  /// Up to where must a read wait to be linearizable?
  case read(RequestID)
  /// Begin a cluster of this node alone.
  case bootstrap(clusterID: String, address: String, RequestID)
  /// Begin another cluster of this node alone, with all that its log has. The shell must have made sure that nobody of the old
  /// cluster can speak with it, ever: a core does not know of whom its messages come.
  ///
  /// - Parameter fencing: entries that come before its configuration, so that a crash cannot leave a new cluster without them.
  case forceNewCluster(clusterID: String, address: String, fencing: [RecordBatch] = [], RequestID)
  /// Entries that the old cluster has committed, for a node that is about to begin a new one.
  case recovered([RecordBatch], after: EntryID)

  /// That write and all before it are on disk.
  case written(WriteID)
  /// The log takes nothing at the moment, most likely for want of space; it ends here, and no write that was asked for
  /// will be carried out.
  case refused(end: LogEnd)
  /// The log may have space again.
  case spaceReturned
  /// Batches that were asked for, in order from the asked index on; none when they could not be read now.
  case fetched(FetchID, [RecordBatch])
  case snapshotFetched(FetchID, Snapshot?)
  /// The log was cut from the front and starts here.
  case startMoved(LogEnd)
}

/// One member at a time (thesis §4.1).
package enum MembershipChange: Hashable, Sendable {
  case addLearner(Peer, address: String)
  case promote(NodeID)
  /// A voter that becomes a learner again.
  case demote(NodeID)
  case remove(NodeID)
  case setAddress(NodeID, String)
}
