import LogFormat
import MergeSimulator
import NIOCore
import Raft
import ReplicaInterface
import ReplicatedState
import SimulatorCore

@testable import CommitLog
@testable import NodeSimulation
@testable import Replication

/// A sound cluster that has stopped, with the earlier states from which older copies of its files come.
struct Scene: Sendable {
  enum Members: String, CaseIterable, Sendable {
    case oneVoter = "one voter"
    case voterBesideReader = "a voter beside a reader"
    case readerBesideVoter = "a reader beside a voter"
    case threeVoters = "one of three voters"

    var voters: Int { self == .threeVoters ? 3 : 1 }
    var nodes: Int { self == .oneVoter ? 1 : self == .threeVoters ? 3 : 2 }
    /// The node whose directory is harmed.
    var victim: Int { self == .readerBesideVoter ? 1 : 0 }
    var harmsSoleVoter: Bool { voters == 1 && victim == 0 }
  }

  enum Contents: String, CaseIterable, Sendable {
    /// Several segments. The nodes were stopped; in the scenes with topics they were killed.
    case log = "only the topic log"
    /// The same with the note of a truncation that has nothing left to cut off.
    case truncating = "during a truncation"
    /// Merged files and several segments.
    case topics = "topics"
    /// Merged files and one segment.
    case merged = "all merged"
    /// Files in object storage.
    case tiered = "tiered"

    var hasTopics: Bool { [.topics, .merged, .tiered].contains(self) }
  }

  /// Four records of this size fill a segment.
  private static let recordBytes = 800
  /// The cold copy of a directory lacks so many records.
  static let recordsSinceCopy = 2
  static let keptTopic = "kept"
  /// A reading member saves its commit index every second.
  private static let lastWait = TimeAmount.milliseconds(1200)

  let members: Members
  let contents: Contents
  let site: Site
  /// The victim's directory at a stop before the last records were written.
  let coldCopy: DataDirectory
  let placesSinceCopy: Set<Site.Place>
  /// The victim's files at earlier moments, the oldest first.
  let history: [[String: [UInt8]]]

  init(_ members: Members, _ contents: Contents) throws {
    self.members = members
    self.contents = contents
    var empty = Site(
      directories: Array(repeating: DataDirectory(), count: members.nodes), voters: members.voters)
    empty.hasStateFiles = contents.hasTopics
    if contents == .tiered { empty.store = SimulatedStore(seed: 1) }
    var moments: [Site] = []
    let first = Run(empty, prints: false)
    try Self.form(first)
    try Self.fill(first, with: contents) { moments.append(first.snapshot) }
    try first.stopAll()
    coldCopy = first.snapshot.directories[members.victim]
    moments.append(first.snapshot)

    let second = Run(first.snapshot, prints: false)
    second.startAll()
    _ = try second.requireLeader()
    for _ in 0..<Self.recordsSinceCopy { try second.require("a write") { second.write(to: .log, bytes: 10) } }
    second.run(for: Self.lastWait)
    try second.require("the indexes") { second.nodes.allSatisfy(second.findsByTime) }
    let stored = second.nodes[members.victim].server?.log.merged.storedFiles.keys.first
    if !contents.hasTopics {
      try second.stopAll()
    } else if let log = second.nodes[members.victim].server?.log {
      // The simulated disk is too small for a node to take this reserve by itself.
      try MergeReserve(in: log).resize(to: UInt64(Run.segmentBytes))
    }
    var site = second.snapshot
    if contents == .truncating { try Self.noteCut(in: &site.directories[members.victim]) }
    if let stored {
      // A scrub that has read one object leaves this, but its first pass begins only after an hour.
      var list = ByteBuffer()
      list.writeFiles([stored])
      try site.directories[members.victim].set("scrubbed-object", to: Array(buffer: list))
    }
    self.site = site
    placesSinceCopy = Set(site.acknowledged.keys).subtracting(first.acknowledged.keys)
    history = moments.map { $0.directories[members.victim].files }
  }

  private static func noteCut(in directory: inout DataDirectory) throws {
    let inspector = try LogInspector(directory: Node.directory, fileSystem: directory.disk)
    var end = FilePosition(0)
    try inspector.forEachBatch(from: Offset(0)) { batch, _, position in
      end = position.advanced(by: batch.byteCount)
      return true
    }
    guard let last = inspector.bases.last else { throw Run.Stalled(what: "a segment") }
    let note = CutIntent(incarnation: inspector.metadata.incarnation, base: last, position: end)
    try directory.set(CutIntent.name, to: Array(buffer: note.encoded()))
  }

  private static func form(_ run: Run) throws {
    run.startAll()
    guard let founder = run.nodes[0].server else { throw Run.Stalled(what: "the first start") }
    try run.ask(founder) { founder.replica.bootstrap(clusterID: String(repeating: "a", count: 32), completion: $0) }?
      .get()
    try run.require("the members", run.admitMembers)
  }

  private static func fill(_ run: Run, with contents: Contents, noteMoment: () -> Void) throws {
    func write(_ count: Int, to partitions: [PartitionNumber]) throws {
      for number in 0..<count {
        try run.require("a write") { run.write(to: partitions[number % partitions.count], bytes: recordBytes) }
        noteMoment()
      }
    }
    guard contents.hasTopics else { return try write(14, to: [.log]) }

    let kept = try createTopic(keptTopic, number: 1, retentionMilliseconds: TopicSettings.unlimited, in: run)
    let expiring = try createTopic("expiring", number: 2, retentionMilliseconds: 1, in: run)
    for state in [RetentionHold.State.requested, .resumed] {
      try changeHold(to: state, in: run)
      noteMoment()
    }
    // Records that expire between those that stay make the cluster merge.
    for _ in 0..<2 {
      try write(4, to: [.log, kept])
      let filler = String(repeating: "-", count: recordBytes * 2)
      for _ in 0..<5 { _ = run.produce(filler, to: expiring, at: Timestamp(milliseconds: 1)) }
      try run.require("a merge") {
        run.nodes.allSatisfy { $0.server?.log.segmentCount == 1 && $0.server?.log.derivedState.manifest.pending == nil }
      }
      noteMoment()
    }
    if contents == .topics { try write(10, to: [.log, kept]) }
    if contents == .tiered {
      try run.require("an eviction") { run.nodes.allSatisfy { $0.server?.log.merged.hasEvictedFiles == true } }
    }
  }

  private static func createTopic(
    _ name: String, number: UInt64, retentionMilliseconds: UInt64, in run: Run
  ) throws -> PartitionNumber {
    let leader = try run.requireLeader()
    let id = TopicID(high: 1, low: number)
    let settings = TopicSettings(retentionMilliseconds: retentionMilliseconds)
    let change = TopicChange.create(id: id, name: try TopicName(name), partitions: 1, settings: settings)
    _ = try run.ask(leader) { leader.replica.submit(.topic(change), completion: $0) }?.get()
    guard let partition = leader.log.derivedState.topics.topic(id)?.partitions.first else {
      throw Run.Stalled(what: "a topic")
    }
    return partition
  }

  private static func changeHold(to state: RetentionHold.State, in run: Run) throws {
    try run.require("the hold") { run.cluster.leader?.nodeStatus?.knowsHold == true }
    guard let (server, files) = run.services.network.leader else { throw Run.Stalled(what: "a leader") }
    let hold = server.process.loop.enter {
      files.changeHold(to: state, until: files.retentionTime.milliseconds / 1000 + 3600)
    }
    try run.require("the hold") { run.nodes.allSatisfy { $0.nodeStatus?.retention.note.hold == hold } }
    run.run(for: .milliseconds(200))
  }
}
