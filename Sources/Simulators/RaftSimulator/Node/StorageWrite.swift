package import LogFormat
package import Raft

/// A write that a core requests from its disk.
package enum StorageWrite: Sendable {
  case append([RecordBatch], WriteID)
  case truncate(from: LogIndex, WriteID)
  case reset(Snapshot, WriteID)
  case save(HardState, WriteID)

  package var id: WriteID {
    switch self {
    case .append(_, let id), .truncate(_, let id), .reset(_, let id), .save(_, let id): id
    }
  }

  /// The size of the appended batches; 0 for other writes.
  package var byteCount: Int {
    guard case .append(let batches, _) = self else { return 0 }
    return batches.reduce(0) { $0 + $1.byteCount }
  }
}
