import Archive
import ReplicatedState

/// The faults of object storage that one node's requests have found. A value without I/O.
///
/// An outage ends with the next request that succeeds. A finding lasts until the whole object has been verified.
struct RemoteFaults: Sendable {
  static let stall = "the store has not answered a read within 10 seconds"

  /// A reader has waited in vain, and no request has ended since. Others are told so at once, for they may have local partitions
  /// to read.
  var isStalled = false
  var findings = ObjectFindings()
  /// On a leader: why its last attempt to repair an object has failed.
  var repairFailures: [MergedFile: String] = [:]
  /// The last request, if the store is to blame for its failure.
  private(set) var outage: (file: MergedFile, why: String)?

  /// Notes how a request for a part of the object has ended.
  mutating func note(_ result: Result<Void, any Error>, of file: MergedFile) {
    guard !result.isCancellation else { return }
    (isStalled, outage) = (false, nil)
    switch result {
    case .success: break
    case .failure(let fault as ObjectFault): findings.faults[file] = fault
    case .failure(let error): outage = (file, "\(error)")
    }
  }

  /// Every byte of the object has passed.
  mutating func verified(_ file: MergedFile) { (findings.faults[file], repairFailures[file]) = (nil, nil) }

  /// Forgets the files that merges have replaced.
  mutating func expire(by manifest: Manifest) {
    // After a restart, the committed state may be older than a finding for a moment.
    func isGone(_ file: MergedFile) -> Bool { manifest.stored[file] == nil && file.point <= manifest.generation }
    for file in findings.faults.keys.filter(isGone) where !manifest.files.contains(file) { verified(file) }
    if let file = outage?.file, isGone(file) { outage = nil }
  }

  /// - Parameter records: those that the faulty objects have.
  func problem(affecting records: [PartitionOffsets]) -> String? {
    if let why = outage?.why ?? (isStalled ? Self.stall : nil) {
      return "records in object storage cannot be read: \(why). Check the store, the network and the credentials"
    }
    let files = findings.faults.keys.inMergeOrder
    guard let first = files.first(where: { repairFailures[$0] != nil }) ?? files.first,
      let fault = findings.faults[first]
    else { return nil }
    let others = files.count > 1 ? ", and \(files.count - 1) more objects are faulty" : ""
    let affected = records.isEmpty ? "" : "; this affects \(records.summary(limit: Self.namedRanges))"
    let remedy =
      repairFailures[first].map {
        "The leader cannot repair it: \($0). Put it back from the bucket's versions or replica, or else delete these records"
      } ?? "The leader repairs it from a member's disk or the archive's entries, or says in its status why it cannot"
    return "\(fault)\(others)\(affected). \(remedy)"
  }

  /// A status is read on one line. The log has more for each object.
  private static let namedRanges = 4
}

extension Result<Void, any Error> {
  fileprivate var isCancellation: Bool { if case .failure(is CancellationError) = self { true } else { false } }
}
