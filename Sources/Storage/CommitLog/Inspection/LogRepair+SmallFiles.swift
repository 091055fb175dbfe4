package import LogFormat
package import NIOCore
import ReplicatedState

/// Rebuilding the small files without which sound records cannot be read: `meta`, `vote`, and the first segment's
/// state and head.
extension LogRepair {
  /// A node's place in its cluster. Its meaning is the consensus' business.
  package struct Standing: Sendable {
    let otherVoters: [String]
    let otherMembers: [String]
    /// The administrator says that no other member will start again.
    let areOthersGone: Bool
    let clusterID: String?
    /// A vote in a term that this node cannot have used.
    let vote: ByteBuffer

    package init(
      otherVoters: [String], otherMembers: [String], areOthersGone: Bool, clusterID: String?, vote: ByteBuffer
    ) {
      self.otherVoters = otherVoters
      self.otherMembers = otherMembers
      self.areOthersGone = areOthersGone
      self.clusterID = clusterID
      self.vote = vote
    }
  }

  /// Returns the standing by the newest state that can be read; nil if it is not known.
  package typealias StandingOfNode = (_ log: CommittedState, _ own: LogIncarnation) -> Standing?

  /// The state file of the first segment is missing or damaged.
  struct LostState {
    let file: String
    let first: LogIndex
    /// The segment's checkpoint, which lacks the large tables.
    let partial: DerivedState
    /// The newest segment that has all tables of its own, from which a start takes them.
    let intact: (base: LogIndex, state: DerivedState)?

    var finding: LogFinding {
      LogFinding(kind: .damage, file: file, position: FilePosition(0), what: "it is missing or damaged")
    }

    var loss: String {
      "what was written before index \(first) about consumer groups and their offsets, queues, users with their "
        + "ACLs and quotas, schemas, producers' sequences, and transactions, whose aborted records can appear as "
        + "committed. Records, topics and their settings stay"
    }

    var advice: String {
      "If you have it, or older segments, put them back; a backup has its tables too. "
        + "\(LogRepair.recoveryAdvice). Otherwise repeat with --discard-from-damage, which loses \(loss)"
    }

    var findingWithAdvice: LogFinding {
      let start = "The server starts without it, and gets it from other members if there are any"
      return LogFinding(
        kind: .damage, file: file, position: FilePosition(0), what: "\(finding.what). \(start). \(advice)")
    }
  }

  /// The state file was written anew, without its large tables.
  struct RebuiltState {
    let lost: LostState
    /// These words say where the old file is.
    let note: String
  }

  /// Rebuilds `meta` and `vote`, and refuses them or a rebuilt state where other voters rely on this node. Such a
  /// refusal ends the rehearsal, so it does not come too late for the state.
  ///
  /// - Parameter log: the newest state that can be read.
  func restoreSmallFiles(
    of log: CommittedState?, rebuilt: RebuiltState?, discardingDamage: Bool, standing: StandingOfNode
  ) throws(LogError) -> [LogFinding] {
    guard !inspector.bases.isEmpty || inspector.pendingReset != nil else { throw try refusalWithoutSegments() }
    guard let damage = inspector.metadataDamage ?? inspector.voteDamage ?? rebuilt?.lost.finding else { return [] }
    let incarnation = inspector.metadata.incarnation
    guard let standing = log.flatMap({ standing($0, incarnation) }) else {
      throw damage.refusal("The cluster's members cannot be read either. Replace this member, or restore a backup")
    }
    guard standing.otherVoters.isEmpty || standing.areOthersGone else {
      throw damage.refusal(
        "A guess could split the cluster, which has other voters: \(standing.otherVoters.joined(separator: ", ")). "
          + "Replace this member: remove it from the cluster, and add it with an empty directory. If they are gone "
          + "for good, repeat with --discard-from-damage --without-members")
    }
    var findings: [LogFinding] = []
    if let rebuilt { findings.append(try accept(rebuilt, standing, discardingDamage: discardingDamage)) }
    if let damage = inspector.voteDamage {
      let note = try keepOld(VoteFile.name)
      try VoteFile.create(in: directory, incarnation: incarnation, content: standing.vote)
      findings.append(damage.mended("it was rebuilt with a term that this node has never used\(note)"))
    }
    if let damage = inspector.metadataDamage {
      let note = try keepOld(LogMetadata.name)
      let metadata = LogMetadata(incarnation: incarnation, clusterID: standing.clusterID)
      _ = try directory.create(LogMetadata.name, content: [metadata.encoded()])
      findings.append(damage.mended("it was rebuilt from the segments\(note)"))
    }
    guard !standing.otherVoters.isEmpty else { return findings }
    return findings + [damage.mended("the node has no quorum, so start it and run 'logctl cluster recover'")]
  }

  private func accept(
    _ state: RebuiltState, _ standing: Standing, discardingDamage: Bool
  ) throws(LogError) -> LogFinding {
    let lost = state.lost
    guard discardingDamage else { throw lost.finding.refusal(lost.advice) }
    var how = "it was rebuilt in part\(state.note). Lost is \(lost.loss)"
    if let intact = lost.intact {
      how += ". This node has those tables only while the segment at index \(intact.base) or a later one keeps them"
    }
    how += ". If the node has an --archive-url, give it a new one"
    if !standing.otherMembers.isEmpty {
      how += ". Replace the other members, whose tables now differ: \(standing.otherMembers.joined(separator: ", "))"
    }
    return lost.finding.mended(how)
  }

  /// Returns the words that say where the old file is; none if it is missing.
  private func keepOld(_ name: String) throws(LogError) -> String {
    directory.has(name) ? ", and the old file is in \(try copyAside(name))" : ""
  }

  // MARK: No segments

  private func newestSoundHead() throws(LogError) -> (header: StoreHeader, checkpoint: ByteBuffer)? {
    for name in try directory.names().reversed() where Store.baseIndex(ofName: name, suffix: HeadCopy.suffix) != nil {
      guard let head = try HeadCopy.head(of: directory.open(name, .reading)) else { continue }
      if head.header.incarnation == inspector.metadata.incarnation { return head }
    }
    return nil
  }

  private func refusalWithoutSegments() throws(LogError) -> LogError {
    let otherwise =
      try newestSoundHead() == nil
      ? "restore a backup"
      : "--discard-from-damage gives up their entries, and keeps the records of the merged files"
    return .damaged(
      file: directory.path, position: FilePosition(0),
      what: "\(FoundLog.missingSegments), or replace this member if there are other voters. \(Self.recoveryAdvice). "
        + "Otherwise \(otherwise)")
  }

  /// Gives a log that has lost all stores an empty one, from the copy of a head. The rest is like any shortened log.
  func restoreStoreFromHead() throws(LogError) -> LogFinding? {
    guard inspector.bases.isEmpty, inspector.pendingReset == nil, let (header, checkpoint) = try newestSoundHead()
    else { return nil }
    let name = Store.name(header.base.nextIndex)
    _ = try directory.create(name, content: [header.encoded(), checkpoint])
    return LogFinding(
      kind: .repairable, file: directory.path(of: name), position: FilePosition(0),
      what: "it was missing; its head is restored from the copy, and its entries are lost")
  }

  // MARK: The first segment's state

  /// Returns nil if the first segment has a sound state, or no sound checkpoint to make one from.
  func findLostState() throws(LogError) -> LostState? {
    func state(_ read: (Store) throws(LogError) -> DerivedState?, at base: LogIndex) throws(LogError) -> DerivedState? {
      try LogError.unlessDamaged { () throws(LogError) in try read(openStore(base)) } ?? nil
    }
    guard let first = inspector.bases.first,
      try state({ (store) throws(LogError) in try store.savedState() }, at: first) == nil,
      let partial = try state({ (store) throws(LogError) in try store.partialCheckpoint() }, at: first)
    else { return nil }
    var intact: (base: LogIndex, state: DerivedState)?
    for base in inspector.bases.dropFirst().reversed() where intact == nil {
      intact = try state({ (store) throws(LogError) in try store.savedState() }, at: base).map { (base, $0) }
    }
    let file = directory.path(of: Store.name(first, suffix: StateFile.suffix))
    return LostState(file: file, first: first, partial: partial, intact: intact)
  }

  /// Writes the state file of the first segment from its checkpoint.
  func rebuild(_ lost: LostState) throws(LogError) -> RebuiltState {
    let intact = lost.intact
    var rebuilt = lost.partial
    let file = try openStore(lost.first).stateFile
    if rebuilt.clusterVersion.has(.largeManifest) {
      if intact == nil, try directory.names().contains(where: { RunIndex.number(inName: $0) != nil }) {
        throw .damaged(
          file: directory.path(of: file.name), position: FilePosition(0),
          what: "it is missing or damaged, and only it says which records are in object storage. Put it back, replace "
            + "this member, or make a new directory from the archive with 'logctl restore'")
      }
      rebuilt.relist(try mergedFiles(at: rebuilt, later: intact?.state.manifest), storedAsIn: intact?.state.manifest)
    }
    rebuilt.skipLostSchemaIDs(seed: "\(inspector.metadata.incarnation)")
    let note = try keepOld(file.name)
    try file.write(rebuilt)
    return RebuiltState(lost: lost, note: note)
  }

  /// Returns the files that the state's manifest had. Each is either still in use, or an input of a later merge.
  private func mergedFiles(at state: DerivedState, later: Manifest?) throws(LogError) -> [MergedFile] {
    let manifest = state.manifest
    var named = (later?.files ?? []) + (manifest.pending?.job.files ?? [])
    for base in inspector.bases {
      guard let store = try LogError.unlessDamaged({ () throws(LogError) in try openStore(base) }) else { continue }
      var cursor = store.scan(to: FilePosition(try store.file.size()))
      while case .batch(let entry, _) = try cursor.next() {
        if case .begin(let job) = entry.mergeChange { named += job.files }
      }
    }
    var files = Set(named)
    if later == nil {
      // The inputs of a finished merge may still be on the disk.
      let known = Set((named + (manifest.point?.job.files ?? [])).map(\.name))
      for name in try inspector.mergedFileNames() where !known.contains(name) {
        let reader = try MergedFileReader(name, in: directory)
        guard var file = MergedFile(name: name, bytes: try reader.file.size()) else { continue }
        let runs = try LogError.unlessDamaged { [file] () throws(LogError) in try reader.runs(of: file) }
        if let partition = runs?.first?.run.partition { file.retentionClass = state.retentionClass(of: partition) }
        files.insert(file)
      }
    }
    return files.filter { $0.point <= manifest.generation }.inMergeOrder
  }
}

extension LogFinding {
  fileprivate func refusal(_ advice: String) -> LogError {
    .damaged(file: file, position: position, what: "\(what). \(advice)")
  }

  fileprivate func mended(_ how: String) -> LogFinding {
    LogFinding(kind: .repairable, file: file, position: position, what: "\(what); \(how)")
  }
}
