import Archive
package import CommitLog
package import LogFormat
package import NIOCore
import Raft
package import ReplicaInterface
package import ReplicatedState
import Synchronization

extension NodeFiles: LocalFiles {
  private static let partBytes = MemberFile.partBytes
  /// The number of bytes that one call of ``verifyEntries(from:before:)`` reads: a second of a slow disk.
  private static let verifiedBytes = 64 << 20

  /// It may wait for the disk.
  func report(at time: Timestamp) throws(LogError) -> MemberReport {
    let (files, disk) = (log.merged.localFiles, disk)
    var report = MemberReport(
      incarnation: replica.peer.incarnation.hexadecimal, time: time, freeBytes: disk.free, diskBytes: disk.all)
    report.files = keeper.report
    if lacksArchive { report.files.completeAt = nil }
    (report.fileCount, report.fileBytes) = (files.count, files.reduce(0) { $0 + $1.bytes })
    (report.lackingFileCount, report.segmentCount) = (log.merged.lacking.count, log.segmentCount)
    report.damagedSegmentCount = log.damage.count
    let front = try log.front()
    // Segments may have gone since.
    report.firstSegment = front.index..<max(front.index, log.firstSegment?.upperBound ?? front.index)
    report.firstOffset = front.offset
    report.precedesTopics = front.precedesTopics
    report.activity = activity.withLock { $0 }
    if report.activity.isEmpty { report.activity = obstacle.withLock { $0 } }
    return report
  }

  package func report(withNames: Bool) -> EventLoopFuture<MemberReport> {
    let leads = replica.state.isLeader
    let clock = replica.clock.machine.time
    let start = replica.state.views.proposed.start
    return environment.runBlocking { [self] in
      var report = try report(at: clock)
      report.committedStart = start
      report.clock = clock
      report.deletion = deletion
      report.memoryLimitBytes = settings.memory.limitBytes
      guard withNames else { return report }
      let objects = leads ? log.merged.storedFiles.keys.inMergeOrder : []
      report.fileNames = log.merged.localFiles.map(\.name) + objects.map { $0.name + MergedFile.objectSuffix }
      return report
    }
  }

  package func readFile(named name: String, at position: UInt64) -> EventLoopFuture<ByteBuffer> {
    if name == MemberFile.findings.name {
      // The first part has them all.
      let findings = position == 0 ? replica.remote.withFaults { $0.findings }.encoded : ByteBuffer()
      return replica.eventLoop.makeSucceededFuture(findings)
    }
    guard name.hasSuffix(MemberFile.indexSuffix) else {
      return withFile(named: name) { [log] in try log.merged.read($0, at: position, count: Self.partBytes) }
    }
    return withFile(named: String(name.dropLast(MemberFile.indexSuffix.count))) { [log] in
      try log.merged.readIndex(of: $0, at: position, count: Self.partBytes)
    }
  }

  package func read(_ request: LogPart.Request) -> EventLoopFuture<LogPart> {
    // The indexes and terms of another history would pass for the asker's own.
    if replica.state.readers.hasDiverged {
      return replica.eventLoop.makeFailedFuture(LogError.elsewhere(why: "its log has another history"))
    }
    let committed = replica.committedEnd
    return environment.runBlocking { [log] in try log.part(request, before: committed) }
  }

  package func verifyFile(named name: String) -> EventLoopFuture<String?> {
    if name.hasSuffix(MergedFile.objectSuffix) {
      let file = withFile(named: String(name.dropLast(MergedFile.objectSuffix.count))) { $0 }
      // The call has no task to be a child of. This one ends with the store's own timeouts.
      return replica.eventLoop.makeFutureWithTask { try await self.verifyObject(of: file.get()) }
    }
    return withFile(named: name) { [log] file in
      guard !log.merged.isEvicted(file) else { return nil }
      do throws(LogError) { try log.merged.verify(file) } catch {
        let damage =
          if case .damaged(_, let position, let what) = error { "at byte \(position), \(what)" } else { "\(error)" }
        if log.merged.files.contains(file) { return damage }
      }
      return nil
    }
  }

  private func verifyObject(of file: MergedFile) async throws -> String? {
    guard let remote = remoteFiles.withLock({ $0 }) else { throw ArchiveError("this node has no archive open") }
    do { try await ObjectVerifier(files: self, remote: remote).verify(file) } catch let fault as ObjectFault {
      let topics = try await replica.fileView()?.committed.state.topics ?? TopicTable()
      return fault.description(with: try await runBlocking { self.log.merged.offsets(in: [file], of: topics) })
    }
    return nil
  }

  package func verifyEntries(
    from first: LogIndex, before end: LogIndex
  ) -> EventLoopFuture<(end: LogIndex, checksum: UInt32)> {
    environment.runBlocking { [log] in
      var (next, checksum, bytes) = (first, UInt32(0), 0)
      var entries: ArraySlice<RecordBatch> = []
      while next < end, bytes < Self.verifiedBytes {
        if entries.isEmpty { entries = try log.readStored(from: next, maximumBytes: Self.partBytes)[...] }
        guard let entry = entries.popFirst() else { break }
        checksum = entry.buffer.withUnsafeReadableBytes { CRC32C.checksum($0, continuing: checksum) }
        next = next.advanced(by: 1)
        bytes += entry.byteCount
      }
      try log.verifyCheckpoints(of: first..<next)
      return (next, checksum)
    }
  }

  package func exchange(_ note: RetentionNote, of cluster: String) -> EventLoopFuture<NoteReceipt> {
    let status = replica.nodeStatus
    guard cluster == status.clusterID else { return replica.eventLoop.makeFailedFuture(LocalFilesError.wrongCluster) }
    let merged = replica.mergeNote(note)
    return environment.runBlocking { [self] in
      // `NoteExchanger` tries again, and logs why it fails.
      let isStored = (try? noteFile.store(merged)) != nil
      return NoteReceipt(
        incarnation: status.peer.incarnation.hexadecimal, note: merged, isStored: isStored)
    }
  }

  /// A name only ever selects among the manifest's files and those of the last merge; it never becomes a path.
  private func withFile<Value: Sendable>(
    named name: String, _ work: @escaping @Sendable (MergedFile) throws -> Value
  ) -> EventLoopFuture<Value> {
    let point = MergedFile.point(inName: name) ?? LogIndex(0)
    var known = replica.committedFiles.made(by: point) + log.merged.files.made(by: point)
    if known.isEmpty, case .made(let files) = keeper.report.outcome { known += files }
    guard let file = known.first(where: { $0.name == name }) else {
      return replica.eventLoop.makeFailedFuture(LocalFilesError.noSuchFile)
    }
    return environment.runBlocking { try work(file) }
  }
}

extension NodeFiles: RetentionControl {
  package var retentionTime: Timestamp { replica.environment.time }

  package var archiveRetention: Duration? { settings.archiveURL == nil ? nil : settings.archiveRetention }

  package func changeHold(to state: RetentionHold.State, until: Int64) -> RetentionHold {
    replica.changeHold(to: state, until: until)
  }

  package func confirm(date: Timestamp) -> EventLoopFuture<Bool> { replica.confirm(date: date) }

  package func requestErasure(before index: LogIndex) { replica.requestErasure(before: index) }
}
