import Archive
import CommitLog
import LogFormat
import NIOCore
import PlantedFaults
import ReplicatedState
import SimulatorCore
import TestSupport

/// One life of a process on a disk.
final class MergingReplica {
  static let directory = "/data"

  let name: String
  let disk: SimulatedDisk
  let log: Log
  let keeper: FileKeeper
  /// Something has happened to it that excuses sending readers elsewhere.
  var mayLack = false
  /// The damage done to a segment since the last scrub that found nothing.
  var segmentDamage: SegmentDamage?

  /// Each life has segments of another size, so that their borders differ as those of servers do.
  init(name: String, seed: UInt64, image: DiskImage = DiskImage()) throws {
    (self.name, disk) = (name, SimulatedDisk(seed: seed, image: image))
    let configuration = Log.Configuration(
      maximumStoreBytes: MergeSimulation.segmentBytes - Int(seed % 200), maximumIndexBytes: 256,
      preallocationBytes: 2048, zeroedAheadBytes: 0,
      reserveBytes: 0, tailCacheBytes: seed % 3 == 0 ? 8192 : 0)
    log = try Log(directory: Self.directory, configuration: configuration, fileSystem: disk) { _ in true }
    keeper = FileKeeper(log)
  }

  var isCurrent: Bool { log.merged.files == log.derivedState.manifest.files }

  func path(_ name: String) -> String { "\(Self.directory)/\(name)" }

  func names(ending suffix: String) throws -> [String] {
    try disk.names(inDirectory: Self.directory).filter { $0.hasSuffix(suffix) }
  }
}

/// The handling of files in a server's shell, and the faults that can affect them.
extension MergeSimulation {
  func catchUp(_ replica: MergingReplica) throws {
    if replica.log.flushedEnd.nextIndex < replicas[leader].log.start.nextIndex {
      let (start, state) = try replicas[leader].log.startState()
      guard let sent = DerivedState(decodingForReplica: state.encodedForReplica()) else {
        throw BrokenPromise("a snapshot cannot be read")
      }
      note("snapshots", "for \(replica.name) at \(start.nextIndex)")
      try replica.log.reset(to: start, state: plantingFaults(in: sent, at: start))
      replica.mayLack = true
    }
    try replica.log.append(Array(history.dropFirst(Int(replica.log.flushedEnd.nextIndex.rawValue) - 1)))
    try replica.log.flush()
  }

  /// - Returns: whether there was anything to do.
  @discardableResult
  func lead(isHindered: Bool = true) throws -> Bool {
    if let point = model.state.manifest.pending {
      guard let verdict = point.verdict(on: present.map(\.keeper.report), quorum: 2, waitsForAll: below(2) == 0) else {
        return true
      }
      note(verdict == .abandon ? "abandoned merges" : "merges")
      try commit([.mergeChange(verdict, timestamp: now)])
      return true
    }
    if try !mayPlan(leader) {
      // A server hands over, or waits for a member that it can hand over to.
      if let other = try replicas.indices.first(where: { try $0 != away && mayPlan($0) }) { elect(other) }
      return true
    }
    var limits = limits
    limits.lostBefore =
      replicas.indices.filter(hasLostSegments).map { replicas[$0].log.start.nextIndex }.max() ?? LogIndex(0)
    if isHindered { limits.spaceBytes = oneOf(.max, .max, .max, 1000, 0) }
    if isHindered, below(2) == 0, let archiver { limits.wantedFrom = archiver.wantedFrom }
    try survey.update(replicas[leader].log, model.state, end: replicas[leader].log.flushedEnd, ages: Ages(at: now))
    let plan = survey.plan(in: replicas[leader].log, limits, now: now)
    let entries = plan.entries.map(plantingFaults)
    if let pause = plan.pause { try check(pause, limits) }
    for entry in entries { try model.checkStarts(of: entry, by: limits.retention, now: now) }
    try commit(entries)
    return !entries.isEmpty
  }

  private func mayPlan(_ place: Int) throws -> Bool {
    Completeness(try replicas[place].log.front(), by: model.state, isCurrent: true) == .whole
  }

  private func hasGap(_ replica: MergingReplica) -> Bool {
    replica.log.start.nextIndex > max(model.state.topics.neededFrom, LogIndex(1))
  }

  private func hasLostSegments(_ place: Int) -> Bool {
    model.state.topics.neededFrom.rawValue > 0 && hasGap(replicas[place])
  }

  /// A server does not plan during a pause, so nothing may come up in it.
  private func check(_ pause: MergePlanner.Pause, _ limits: MergePlanner.Limits) throws {
    let times = [1, 3, 10, 30, 100, 1000].map { now.advanced(by: .seconds($0)) }
    guard let later = times.last(where: { pause.holds(under: limits, now: $0) }) else { return }
    guard MergePlanner(survey, limits, now: later).plan.entries.isEmpty else {
      throw BrokenPromise("planning pauses past \(later), when there is something to do")
    }
  }

  /// Now and then the power is lost at each storage operation of it, on a copy of the disk.
  func keep(_ replica: MergingReplica) throws {
    if replica.segmentDamage != nil { try repairSegments(of: replica) }
    guard below(40) == 0, replica.segmentDamage == nil else { return try doChores(of: replica) }
    let twin = try MergingReplica(name: replica.name, seed: random.next(), image: replica.disk.image)
    twin.mayLack = replica.mayLack
    twin.disk.recordMoments()
    try doChores(of: twin, fetches: false)
    for moment in twin.disk.takeMoments() {
      note("losses of power", "\(moment)")
      let next = try MergingReplica(
        name: "\(replica.name) \(moment)", seed: random.next(), image: moment.image.afterCrash(seed: random.next()))
      try doChores(of: next, fetches: false, comparesResult: false)
      next.mayLack = twin.mayLack
      try check(next)
    }
  }

  private func doChores(of replica: MergingReplica, fetches: Bool = true, comparesResult: Bool = true) throws {
    let (state, before) = (replica.log.derivedState, replica.keeper.report.point)
    // Without some other file it may read the keys from its segments instead.
    let hasOthers = state.manifest.files.allSatisfy {
      state.manifest.pending?.job.files.contains($0) == true || replica.disk.hasFile(replica.path($0.name))
    }
    let chore = try replica.keepPlantingFaults(state)
    let report = replica.keeper.report
    if report.point != before { transcript?.add("  \(replica.name): \(report.outcome)") }
    if comparesResult, hasOthers, report.point != before, case .made(let files) = report.outcome {
      guard results.updateValue(files, forKey: report.point) ?? files == files else {
        throw BrokenPromise("\(replica.name) makes other files")
      }
    }
    switch chore {
    case .download: throw BrokenPromise("a file is evicted, though none is stored")
    case .removeEntries(let end):
      guard replica.log.hasSegment(before: end),
        !PlantedMergeFault.onlyLeaderCollects.isPlanted || replica === replicas[leader]
      else { return }
      try replica.log.removeSegments(before: Offset(.max), committed: LogIndex(end.rawValue - 1))
    case .fetch(let files):
      replica.mayLack = true
      for file in files where fetches && below(4) > 0 { try fetch(file, for: replica) }
    }
  }

  private func fetch(_ file: MergedFile, for replica: MergingReplica) throws {
    for other in present where other !== replica {
      guard let content = try? other.log.merged.read(file, at: 0, count: Int(file.bytes)) else { continue }
      let copy = try replica.log.merged.beginCopy(of: file)
      try copy.write(content, at: 0)
      if (try? replica.log.merged.finish(copy, as: file)) != nil {
        return note("fetches", "\(replica.name) \(file.name)")
      }
    }
  }

  /// - Returns: the bytes that were read.
  @discardableResult
  func check(_ replica: MergingReplica, isSettled: Bool = false) throws -> Int {
    guard replica.log.derivedState == model.state else { throw BrokenPromise("\(replica.name) has another state") }
    var bytes = 0
    for partition in model.partitions {
      do {
        bytes += try model.compare(
          partition, in: replica.log, now: now, readBytes: oneOf(1, 500, 1 << 20),
          isCurrent: replica.isCurrent && !replica.mayLack, isSettled: isSettled)
      } catch {
        guard error is LogError, replica.mayLack else { throw BrokenPromise("\(replica.name): \(error)") }
        note("readers sent elsewhere")
      }
    }
    return bytes
  }

  // MARK: Faults

  func harm() throws {
    let place = below(replicas.count)
    let replica = replicas[place]
    switch below(8) {
    case 0, 1:
      away = away == nil && place != leader ? place : nil
      note("partitions", "away: \(away as Any)")
      try commit([])
    case 2 where place != away && replica.segmentDamage == nil: elect(place)
    case 3 where place != leader && areOthersSound(replica):
      note("replaced volumes", replica.name)
      replicas[place] = try MergingReplica(name: replica.name, seed: random.next())
      try commit([])
    case 4...5 where areOthersSound(replica):
      guard let file = model.state.manifest.files.randomElement(using: &random),
        replica.disk.hasFile(replica.path(file.name))
      else { return }
      note("damaged files", "\(replica.name) \(file.name)")
      replica.mayLack = true
      guard below(2) == 0 else {
        return replica.disk.flip(bit: below(8), ofByte: below(Int(file.bytes)), in: replica.path(file.name))
      }
      try replica.disk.remove(replica.path(file.name))
      try restart(place)
    case 6 where place != away:
      note("full disks", replica.name)
      replica.disk.capacityBytes = replica.disk.usedBytes + below(2) * 4096
      _ = try replica.keeper.keep(model.state)
      replica.disk.capacityBytes = nil
      if !replica.log.merged.lacking.isEmpty { replica.mayLack = true }
    default: try restart(place)
    }
  }

  func elect(_ place: Int) {
    (leader, term, survey, archiver) = (place, term.advanced(by: 1), LogSurvey(), nil)
    note("elections", replicas[place].name)
  }

  func restart(_ place: Int) throws {
    let before = replicas[place]
    note("losses of power", before.name)
    replicas[place] = try reopen(before, from: before.disk.image)
    if before.segmentDamage != nil { try commit([]) }
    if place == leader { (survey, archiver) = (LogSurvey(), nil) }
  }

  /// No design survives the loss of all copies, so one replica at a time is harmed.
  func areOthersSound(_ replica: MergingReplica) -> Bool {
    present.count { $0 !== replica && isSound($0) } == replicas.count - 1
  }

  /// As `logctl log verify` finds out.
  private func isSound(_ replica: MergingReplica) -> Bool {
    guard replica.segmentDamage == nil, !hasGap(replica) else { return false }
    // After a snapshot it sends some readers elsewhere until its keeper has run, even if there are no files.
    guard replica.isCurrent, replica.log.isContiguous, replica.keeper.report.isCopy(of: model.state.manifest) else {
      return false
    }
    if replica.mayLack {
      replica.mayLack = replica.log.merged.files.count { (try? replica.log.merged.verify($0)) == nil } > 0
    }
    return !replica.mayLack
  }

  // MARK: The end

  /// Without faults, merging comes to an end; then every replica has the same files, and little else.
  func settle() throws {
    away = nil
    try commit([])
    for (name, session) in model.state.transactions.sessions.sorted(by: { $0.key < $1.key })
    where session.phase == .open {
      try transact(.end(session.producer, commits: below(2) == 0), name)
    }
    // A week for each lag, and two more for tombstones behind an earlier mark.
    for _ in 0..<4 {
      now = now.advanced(by: .seconds(8 * 86_400))
      for round in 1... {
        guard round < 500 else { throw BrokenPromise("merging does not come to an end") }
        for replica in replicas {
          if replica.segmentDamage != nil { try repairSegments(of: replica) }
          try doChores(of: replica)
        }
        // Only a merge makes such a replica sound again.
        if replicas.contains(where: hasGap) { try lead(isHindered: false) }
        if replicas.count(where: isSound) == replicas.count, try !lead(isHindered: false) { break }
      }
    }
    for replica in replicas {
      let live = try check(replica, isSettled: true)
      guard
        try replica.names(ending: ".merged") + replica.names(ending: ".new")
          == model.state.manifest.files.map(\.name).sorted()
      else {
        throw BrokenPromise("\(replica.name) has other files than the manifest")
      }
      // With such small batches their headers, the rows of runs and the checkpoints weigh more than they do in a server.
      let (merged, segments) = (Int(model.state.manifest.bytes), replica.log.segmentCount * Self.segmentBytes)
      guard merged <= 3 * live + 500, !replica.log.hasSegment(before: model.state.topics.neededFrom),
        merged + segments <= 6 * live + 4 * Self.segmentBytes
      else { throw BrokenPromise("\(replica.name) keeps \(merged) and \(segments) bytes for \(live)") }
    }
  }
}
