package import ProgLogAPI

/// A group's lag in one partition, as the leader has counted it.
package struct GroupLag: Sendable {
  package let topic: String
  package let partition: Int
  /// nil: a member reads the partition, and has not committed an offset.
  package let committed: UInt64?
  package let end: UInt64
  /// nil: it is not known.
  package let records: UInt64?
  /// The parts of ``records`` that were deleted, and that wait for the end of a transaction.
  package let lost: UInt64
  package let behindTransaction: UInt64

  /// The unread offsets that a consumer of committed records can read now.
  package var readable: Range<UInt64> {
    let upper = self.end - self.behindTransaction
    return min(self.end - (self.records ?? 0) + self.lost, upper)..<upper
  }

  fileprivate init(_ message: Proglog_Admin_V1_Group.Offset, isCommitted: Bool) {
    self.topic = message.topic
    self.partition = Int(message.partition)
    self.committed = isCommitted ? message.offset : nil
    self.end = message.endOffset
    // A leader of release 0.6.0 does not count it.
    let unread = isCommitted ? message.endOffset - min(message.offset, message.endOffset) : nil
    self.records = message.hasLag ? min(message.lag, message.endOffset) : unread
    self.lost = min(message.lost, self.records ?? 0)
    self.behindTransaction = min(message.behindTransaction, message.endOffset)
  }
}

extension Proglog_Admin_V1_Group {
  /// nil: it is not known.
  package var totalLag: UInt64? {
    guard !self.hasLag else { return self.lag }
    return self.offsets.isEmpty || !self.uncommitted.isEmpty ? nil : self.lags.compactMap(\.records).reduce(0, +)
  }

  /// By topic and partition.
  package var lags: [GroupLag] {
    let all =
      self.offsets.map { GroupLag($0, isCommitted: true) } + self.uncommitted.map { GroupLag($0, isCommitted: false) }
    return all.sorted { ($0.topic, $0.partition) < ($1.topic, $1.partition) }
  }
}
