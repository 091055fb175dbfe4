import Archive
import CommitLog
import LogFormat
import MergeSimulator
import NIOCore
import Raft
import ReplicaInterface
import ReplicatedState
import Replication
import SimulatorCore

/// Two topics leave the disks together. Then the store goes away, an object is lost or damaged, and the larger topic is deleted.
struct TierDrill {
  static let recordBytes = 900
  /// Its file is not a small one, which would wait on the disks for others while a backlog builds up.
  static let firstRecordBytes = 2000
  /// Records of the larger topic for each of the smaller one: enough for their files to be written again without it.
  private static let ratio = 5
  /// These write eight times the largest local bytes. More would only slow down a run in which tiering has stopped.
  private static let maximumRounds = 60

  let technician: Technician
  let store: SimulatedStore

  var cluster: Cluster { technician.cluster }

  func prepare() async throws {
    try await technician.endHold()
    // A fetch from a member that has crashed ends only with its timeout. What was written meanwhile would take minutes to merge.
    try await technician.wait {
      cluster.nodes.first { $0.server?.log.merged.lacking.isEmpty != true }.map { "\($0.name) lacks merged files" }
    }
  }

  /// Writes until every node has evicted the partition's first record.
  ///
  /// - Parameter check: runs before each round.
  func writeUntilEvicted(_ partition: PartitionNumber, check: () -> Void = {}) async throws {
    var isEvictedEverywhere: Bool { cluster.nodes.allSatisfy { isEvicted(partition, at: $0) } }
    try await technician.produce(records: 1, bytes: Self.firstRecordBytes, to: partition)
    for _ in 0..<Self.maximumRounds where !isEvictedEverywhere {
      check()
      try await technician.produce(records: Self.ratio, bytes: Self.recordBytes, to: partition)
      try await technician.sleep(for: .milliseconds(100))
    }
    try await technician.wait { isEvictedEverywhere ? nil : "records stay on the disks" }
    check()
  }

  /// An object is damaged, lost or refused before any member has verified it. No record may be lost.
  func spoilBeforeEviction() async throws {
    try await prepare()
    let partition = try await technician.createTopic("spoiled").partition
    store.spoilNextFile(by: cluster.scheduler.dice.pick([.flipped, .flipped, .lost, .cold]) ?? .flipped)
    try await writeUntilEvicted(partition) { TierChecker(cluster: cluster).checkCopies(ofSpoiled: store.spoiledKeys) }
    if store.spoiledKeys.isEmpty { cluster.recorder.cover("a faulty object is replaced from a disk") }
    // It may be a file of a base, which is never stored.
    store.putBackSpoiled()
  }

  func run() async throws {
    try await prepare()
    let (small, large) = try await (technician.createTopic("small"), technician.createTopic("large"))
    try await technician.produce(records: 1, bytes: Self.firstRecordBytes, to: small.partition)
    while !cluster.nodes.allSatisfy({ isEvicted(small.partition, at: $0) }) {
      try await technician.produce(records: 1, bytes: Self.recordBytes, to: small.partition)
      try await technician.produce(records: Self.ratio, bytes: Self.recordBytes, to: large.partition)
      try await technician.sleep(for: .milliseconds(100))
    }
    try await technician.wait { Agreement(cluster: cluster).unfinished }
    guard let node = cluster.scheduler.dice.pick(cluster.nodes) else { return }
    if cluster.scheduler.chance(percent: 50) {
      try await outlastOutage(reading: small.partition, at: node, writing: large.partition)
    } else {
      try await spoilObject(of: small.partition, at: node)
    }
    let expected = try await technician.records(of: small.partition, at: node)
    guard let file = firstFile(of: small.partition, at: node) else { return }
    try await technician.change(.delete(id: large.id), "deleting a topic in object storage")
    if let (server, files) = technician.network.leader {
      server.process.loop.enter { files.requestErasure(before: server.status.commitIndex.advanced(by: 1)) }
    }
    try await technician.wait {
      cluster.leader?.server?.log.merged.hasStoredRecords(of: large.partition, from: Offset(0)) != false
        ? "the deleted topic stays in object storage" : nil
    }
    if cluster.leader?.server?.log.merged.files.contains(file) == false {
      cluster.recorder.cover("a stored file is written again")
    }
    for node in cluster.nodes where try await technician.records(of: small.partition, at: node) != expected {
      cluster.recorder.fail("eviction changes no record", "\(node.name) has other records")
    }
  }

  /// Every object that nothing names goes in the end.
  func awaitCollection() async throws {
    try await technician.endHold()
    try await technician.wait {
      guard let manifest = cluster.leader?.server?.log.derivedState.manifest, let folder = cluster.archive?.folder
      else { return "no node leads" }
      let names = Set(manifest.files.map(\.name))
      let left = store.objects.keys.filter {
        $0.hasPrefix("\(folder)/files/") && !names.contains(String($0.split(separator: "/")[2]))
      }
      return left.min().map { "nothing deletes \($0)" }
    }
  }

  // MARK: Faults

  private func outlastOutage(reading old: PartitionNumber, at node: Node, writing new: PartitionNumber) async throws {
    store.isDown = true
    try await expectRefusal(of: old, at: node)
    try await technician.produce(records: 2 * Self.ratio, bytes: Self.recordBytes, to: new)
    try await technician.wait { Agreement(cluster: cluster).unfinished }
    let end = node.server?.log.derivedState.topics.partition(new)?.nextOffset.rawValue ?? 1
    if (try? await technician.read(new, from: Offset(end - 1), at: node))?.isEmpty != false {
      cluster.recorder.fail("local records need no store", "\(node.name) cannot read the newest record")
    }
    cluster.recorder.cover("producers go on without the store")
    store.isDown = false
  }

  /// No disk has the file. The leader rebuilds it, or says that it cannot.
  private func spoilObject(of partition: PartitionNumber, at node: Node) async throws {
    guard let file = firstFile(of: partition, at: node), let folder = node.server?.log.merged.folder(of: file),
      let harm = cluster.scheduler.dice.pick(SimulatedStore.Harm.allCases)
    else { return }
    let key = "\(folder.name)/files/\(file.name)"
    var isRepaired: Bool { !store.spoiledKeys.contains(key) }
    store.spoil(key, by: harm)
    // As when the file's entries have expired.
    if cluster.scheduler.chance(percent: 30) {
      for base in store.objects.keys where base.contains("/bases/") { store.spoil(base, by: .lost) }
    }
    cluster.recorder.cover("a stored object is \(harm)")
    // A read from the cache tells no node of it, and the scrub has to.
    try await expectRefusal(of: partition, at: node, naming: "topic small partition 0 offsets 0 to") { isRepaired }
    try await technician.wait {
      isRepaired || cluster.leader?.remoteProblem?.contains("cannot repair") == true
        ? nil : "the leader neither repairs \(file.name) nor says why it cannot"
    }
    cluster.recorder.cover(
      isRepaired
        ? "a faulty object is rebuilt from the archive's entries" : "a faulty object cannot be rebuilt, and is put back"
    )
    store.putBackSpoiled()
  }

  private func expectRefusal(
    of partition: PartitionNumber, at node: Node, naming name: String = "", isRepaired: () -> Bool = { false }
  ) async throws {
    do {
      let found = try await technician.read(partition, from: Offset(0), at: node)
      // The cache may have had them.
      if found.first?.isHidden != false {
        cluster.recorder.fail("a faulty store means trying again", "offset 0 is a hole")
      }
    } catch LogError.remoteUnavailable {
      try await technician.wait {
        isRepaired() || node.remoteProblem.map { name.isEmpty || $0.contains(name) } == true
          ? nil : "the status of \(node.name) hides a faulty store"
      }
    }
  }

  // MARK: Reading

  /// The file of the partition's first offset, if it is evicted.
  private func firstFile(of partition: PartitionNumber, at node: Node) -> MergedFile? {
    node.server?.log.merged.chunks(of: partition, from: Offset(0), bytes: 1).first?.file
  }

  private func isEvicted(_ partition: PartitionNumber, at node: Node) -> Bool {
    firstFile(of: partition, at: node) != nil
  }

}
