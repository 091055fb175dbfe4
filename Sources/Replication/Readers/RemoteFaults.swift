import Archive
import CommitLog
import NIOCore

/// What is wrong with object storage, by the requests of one node. A value without I/O.
struct RemoteFaults: Sendable {
  static let stall = "the store has not answered a read within 10 seconds"

  /// Only a reader of the same records shows that a damaged object was replaced, so it stays this long after the last one failed.
  private static let damageLifetime = TimeAmount(ArchiveHealth.findingLifetime)

  /// A reader has waited in vain, and no request has ended since. Others are told so at once, for they may have local partitions
  /// to read.
  var isStalled = false
  /// The last request, if the store is to blame for its failure.
  private var outage: (file: MergedFile, why: String)?
  /// No time: the object is missing.
  private var objects: [MergedFile: (why: String, until: NIODeadline?)] = [:]

  mutating func note(_ result: Result<Void, any Error>, of file: MergedFile, at now: NIODeadline) {
    (isStalled, outage) = (false, nil)
    switch result {
    case .success: if objects[file]?.until == nil { objects[file] = nil }
    case .failure(let fault as ObjectFault):
      objects[file] = (fault.description, fault.isMissing ? nil : now + Self.damageLifetime)
    case .failure(let error): if !(error is CancellationError) { outage = (file, "\(error)") }
    }
  }

  mutating func found(_ damage: String, in file: MergedFile, at now: NIODeadline) {
    objects[file] = (damage, now + Self.damageLifetime)
  }

  mutating func foundMissing(_ file: MergedFile, url: String) { objects[file] = ("\(url) is missing", nil) }

  /// A file whose next request would show that all is well again.
  var fileToProbe: MergedFile? { outage?.file ?? firstObject { $0.until == nil }?.file }

  mutating func expire(at now: NIODeadline, isStored: (MergedFile) -> Bool) {
    objects = objects.filter { isStored($0.key) && $0.value.until.map { $0 > now } != false }
    if let file = outage?.file, !isStored(file) { outage = nil }
  }

  var problem: String? {
    if let why = outage?.why ?? (isStalled ? Self.stall : nil) {
      return "records in object storage cannot be read: \(why). Check the store, the network and the credentials"
    }
    guard let first = firstObject(where: { _ in true }) else { return nil }
    return "\(first.why)\(objects.count > 1 ? ", and \(objects.count - 1) more objects are missing or damaged" : ""). "
      + "Put it back from the bucket's versions or replica, or delete its records"
  }

  private func firstObject(
    where matches: ((why: String, until: NIODeadline?)) -> Bool
  ) -> (file: MergedFile, why: String)? {
    objects.filter { matches($0.value) }.min { $0.value.why < $1.value.why }.map { ($0.key, $0.value.why) }
  }
}
