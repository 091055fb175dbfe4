import Broker
import CommitLog
import LogFormat
import MergeSimulator
import NIOCore
import Raft
import ReplicaInterface
import ReplicatedState
import SimulatorCore

@testable import NodeSimulation
@testable import Replication

/// The nodes of a ``Site`` from their start to their stop, with the code that ships and no faults.
final class Run {
  struct Stalled: Error { let what: String }

  static let segmentBytes = 4096
  static let retentionInterval = TimeAmount.milliseconds(400)
  private static let pollInterval = TimeAmount.milliseconds(20)

  let scheduler: Scheduler
  let cluster: Cluster
  let services: FileServices
  private let transcript: Transcript
  private var site: Site
  /// The errors that consumers have got.
  private(set) var errors: Set<String> = []

  init(_ site: Site, prints: Bool = Rerun.isOn) {
    self.site = site
    transcript = Transcript(prints: prints)
    scheduler = Scheduler(seed: site.runs)
    var dice = Dice(seed: 1)
    var settings = NodeSettings(&dice)
    settings.nodes = site.directories.count
    settings.checksAccess = false
    settings.hasOddSettings = false
    settings.allowsWriteOnlyMode = false
    settings.mishap = .none
    settings.oddClockError = .zero
    settings.clockErrorMilliseconds = 0
    settings.diskMicroseconds = 100...200
    settings.networkMicroseconds = 100...200
    settings.retentionInterval = Self.retentionInterval
    settings.raft.electionTimeout = .milliseconds(300)
    settings.raft.heartbeatInterval = .milliseconds(100)
    settings.raft.maximumMessageBytes = 1 << 20
    // Without a cache, every read comes from the files.
    settings.log = Log.Configuration(
      maximumStoreBytes: Self.segmentBytes, maximumIndexBytes: 512, preallocationBytes: Self.segmentBytes,
      zeroedAheadBytes: 0, reserveBytes: Self.segmentBytes, tailCacheBytes: 0)
    if site.hasStateFiles { settings.log.maximumInlineTableBytes = 0 }
    settings.localBytes = site.store == nil ? 0 : 1
    var files = FileSettings()
    files.localBytes = settings.localBytes
    files.archiveURL = site.store.map { _ in FilesScenario.archiveURL }
    files.archiveInterval = Duration(Self.retentionInterval)
    cluster = Cluster(settings, scheduler, Recorder(scheduler, transcript: transcript))
    services = FileServices(cluster, settings: files, store: site.store?.snapshot)
    services.store?.isReliable = true
    services.longestStoreDelayMicroseconds = 200
    cluster.onStart = services.nodeStarted
    for (node, directory) in zip(cluster.nodes, site.directories) {
      node.disk = directory.disk
      node.clockError = site.age
      node.hasBadDisk = true
    }
  }

  deinit {
    scheduler.hasEnded = true
    cluster.onStart = nil
    for node in cluster.nodes { cluster.end(node, .kill) }
    while scheduler.runNext() {}
  }

  var nodes: [Node] { cluster.nodes }
  var acknowledged: [Site.Place: [String]] { site.acknowledged }

  /// The site as it would be if all nodes were killed now.
  var snapshot: Site {
    var site = site
    site.directories = nodes.map { DataDirectory($0.disk.image) }
    site.store = services.store?.snapshot
    site.age += .nanoseconds(Int64(scheduler.now.uptimeNanoseconds))
    site.runs += 1
    return site
  }

  func startAll() { for node in nodes { cluster.start(node) } }

  func stopAll() throws {
    for node in nodes.reversed() {
      cluster.stop(node)
      try require("a stop") { node.server == nil }
    }
  }

  // MARK: Time

  func run(for duration: TimeAmount) {
    var isOver = false
    scheduler.schedule(in: duration) { isOver = true }
    while !isOver, scheduler.runNext() {}
  }

  /// Returns whether the condition came true in time. The checks get rarer, since some of them read every record.
  func wait(upTo limit: TimeAmount, until isDone: () throws -> Bool) rethrows -> Bool {
    let start = scheduler.now
    while try !isDone() {
      let waited = scheduler.now - start
      guard waited < limit else { return false }
      run(for: max(Self.pollInterval, .nanoseconds(waited.nanoseconds / 3)))
    }
    return true
  }

  func require(_ what: String, _ isDone: () throws -> Bool) throws {
    guard try wait(upTo: .seconds(30), until: isDone) else { throw Stalled(what: what) }
  }

  /// Returns nil if the node does not answer in time.
  func ask<Answer>(_ server: Server, _ request: (@escaping (Answer) -> Void) -> Void) -> Answer? {
    var answer: Answer?
    server.process.loop.enter { request { answer = $0 } }
    let deadline = scheduler.now + .seconds(3)
    while answer == nil, scheduler.now < deadline, scheduler.runNext() {}
    return answer
  }

  // MARK: What an administrator sees

  /// The line with which the node has refused to start.
  func refusal(of node: Node) -> String? {
    transcript.lines.last { $0.contains("\(node.name) refuses to start: ") }
  }

  /// The node's log.
  func lines(of node: Node) -> [String] { transcript.lines.filter { $0.contains("\(node.name): ") } }

  func isReady(_ node: Node) -> Bool {
    if case .ready? = node.server?.replica.health.current { true } else { false }
  }

  /// The leader, once it takes writes.
  var leader: Server? {
    guard let server = cluster.leader?.server, server.status.hasCommittedInTerm, server.replica.takesWrites else {
      return nil
    }
    return server
  }

  func requireLeader() throws -> Server {
    try require("a leader") { leader != nil }
    guard let leader else { throw Stalled(what: "a leader") }
    return leader
  }

  // MARK: Members

  /// Asks for the next change that gives every node its role, as joining does. Returns true if none is left.
  func admitMembers() -> Bool {
    guard let leader, case let status = leader.status, let entry = status.configuration,
      entry.index <= status.commitIndex
    else { return false }
    let members = entry.configuration
    for node in nodes {
      guard let peer = node.server?.replica.peer else { continue }
      let change: MembershipChange
      if members[peer] != nil {
        guard node.host < site.voters, !members.isVoter(peer) else { continue }
        change = .promote(peer.id)
      } else if members[peer.id] != nil {
        change = .remove(peer.id)
      } else {
        change = .addLearner(peer, address: Server.peerAddress(of: node.host))
      }
      leader.process.loop.enter { leader.replica.change(change) { _ in } }
      return false
    }
    return true
  }

  // MARK: Records

  /// Writes a record that must stay. Returns false if it is not acknowledged.
  @discardableResult
  func write(to partition: PartitionNumber, bytes: Int) -> Bool {
    let number = site.recordCount
    let value = "<record \(number) " + String(repeating: ".", count: bytes) + ">"
    guard let offset = produce(value, to: partition, at: Timestamp(milliseconds: Int64(number))) else { return false }
    site.acknowledged[Site.Place(partition: partition, offset: offset), default: []].append(value)
    return true
  }

  func produce(_ value: String, to partition: PartitionNumber, at time: Timestamp) -> Offset? {
    guard let leader else { return nil }
    let bytes = ByteBuffer(string: value)
    guard partition != .log else {
      return try? ask(leader) { leader.replica.produce(bytes, trace: nil, completion: $0) }?.get().offset
    }
    let write = TopicWrite(partition: partition, records: [TopicRecord(value: bytes, timestamp: time)])
    return try? ask(leader) { leader.replica.produce([write], trace: nil, completion: $0) }?.get().first?.offset
  }

  /// Returns what consumers get from the node, if they try every offset that was acknowledged.
  func served(by node: Node) -> [Site.Place: String] {
    guard let server = node.server, !server.process.loop.enter({ server.replica.freshness.isLost }) else { return [:] }
    return collect { place in
      let answer = ask(server) {
        server.replica.batches(of: place.partition, from: place.offset, maximumBytes: 1 << 20).assumeIsolated()
          .whenComplete($0)
      }
      if case .failure(let error)? = answer { errors.insert("\(error)") }
      return try answer?.get() ?? []
    }
  }

  /// Returns the records in the node's log, whether or not it serves them.
  func stored(by node: Node) -> [Site.Place: String] {
    guard let log = node.server?.log else { return [:] }
    return collect { place in
      place.partition == .log
        ? try log.read(from: place.offset, maximumBytes: 1 << 20).map { .log($0) }
        : try log.read(place.partition, from: place.offset, maximumBytes: 1 << 20).map { .topic($0) }
    }
  }

  private func collect(_ read: (Site.Place) throws -> [StoredRecords]) -> [Site.Place: String] {
    var found: [Site.Place: String] = [:]
    for place in site.acknowledged.keys.sorted() where found[place] == nil {
      for record in ((try? read(place)) ?? []).flatMap(\.values) {
        found[Site.Place(partition: place.partition, offset: record.offset)] = record.value
      }
    }
    return found
  }

  /// Returns whether a search by time finds the last record of each topic. The search makes and uses the indexes of times.
  func findsByTime(at node: Node) -> Bool {
    guard let server = node.server else { return false }
    guard let last = site.acknowledged.keys.filter({ $0.partition != .log }).max() else { return true }
    var search = TimeSearch(for: nil, in: Offset(0)..<last.offset.advanced(by: 1))
    while true {
      let step = ask(server) {
        server.replica.nextStep(of: search, in: last.partition).assumeIsolated().whenComplete($0)
      }
      if case .failure(let error)? = step { errors.insert("\(error)") }
      switch try? step?.get() {
      case nil, .finished?: return false
      case .askAgain?: continue
      case .read(let range)?:
        if range.offsets.contains(last.offset) { return true }
        search.markRead(range.offsets)
      }
    }
  }
}

extension StoredRecords {
  fileprivate var values: [(offset: Offset, value: String)] {
    switch self {
    case .log(let batch): (try? batch.records.map { ($0.offset, String(buffer: $0.value)) }) ?? []
    case .topic(let batch), .aborted(let batch):
      (try? batch.records.map { ($0.offset, String(buffer: $0.record.value ?? ByteBuffer())) }) ?? []
    }
  }
}
