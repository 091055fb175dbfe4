import Foundation
import TestSupport

/// Faults, one after the other, on one cluster with Kafka's clients at work. Times are milliseconds since 1970, as in the clients' journals.
final class KafkaFaultRun {
  /// The event that a client's wait is counted from.
  private enum Start: String, CaseIterable {
    case newLeader = "a new leader"
    case fault = "a fault without a new leader"
    case repair = "the end of a fault that it has to wait out"
  }

  /// In milliseconds: the longest wait that passes.
  private static let allowedWait = 5000
  /// In milliseconds, while the former leader is silent. librdkafka's transactional producer may wait for it three times in a row: as the
  /// transaction's coordinator, as the broker that it asks for the new one, and as the group's. It notices each timeout up to a second late.
  private static let allowedWaitInSilence = 7000
  /// In milliseconds: how long a fault lasts that no client can overcome. Their short timeouts expire within it.
  private static let outage = 2500
  /// In milliseconds: after this a client counts as hung, and is no longer waited for.
  private static let hang = 45_000
  /// The race of librdkafka's rack readers, which docs/using/kafka.md describes, may happen once in so many faults, and only the
  /// client's log proves it. It does in about one of a hundred.
  private static let faultsForEachRace = 30
  /// Between two looks at the journals and logs. The waits are taken from the times in them.
  private static let interval = Duration.milliseconds(50)
  private static let racks = ["a", "b", "c"]
  /// A node reads its last segment when it starts, which takes long in a build that is not optimised.
  private static let smallSegments = ["--max-store-bytes", "256KiB", "--max-record-bytes", "64KiB"]

  private let cluster: LogdCluster
  private let network: NetworkNamespaces
  private let directory: String
  private var delays: [ChildProcess] = []
  private var processes: [KafkaClients] = []
  private var counts: [KafkaFault: Int] = [:]
  /// By process and client.
  private var longestWaits: [String: [Start: Int]] = [:]
  private var hung: Set<String> = []
  private var violations: [String] = []
  private var races = 0

  private static var now: Int { Int(Date().timeIntervalSince1970 * 1000) }

  /// - Parameters:
  ///   - cluster: without nodes.
  ///   - directory: for the journals and the logs.
  init(_ cluster: LogdCluster, _ network: NetworkNamespaces, directory: String) {
    (self.cluster, self.network, self.directory) = (cluster, network, directory)
  }

  // MARK: Starting

  func start(_ libraries: [KafkaClients.Library]) async throws {
    for number in Self.racks.indices { try await start(cluster.makeNode(), bootstraps: number == 0) }
    try await cluster.awaitVoters()
    let queues = ["\(KafkaFault.shortDelay)", "\(KafkaFault.longDelay)"]
    for host in 0..<network.count {
      let delay = try network.start(on: host, Python.path, ["-B", "\(Python.scripts)/delay_packets.py"] + queues)
      try await eventually("packets can be delayed") { () -> Void? in
        guard delay.isRunning else { throw NeverHappened(description: delay.errors) }
        return delay.output.isEmpty ? nil : ()
      }
      delays.append(delay)
    }
    let brokers = cluster.nodes.map { "\($0.host):9092" }.joined(separator: ",")
    for library in libraries {
      for timeouts in KafkaClients.Timeouts.allCases {
        processes.append(
          try KafkaClients(
            library, timeouts, brokers: brokers, directory: directory, network: network, host: KafkaFault.clientHost))
      }
    }
    try await eventually("all clients work", every: Self.interval) { () -> Void? in
      let areWaiting = try !waiting(processes, since: 0).isEmpty
      return areWaiting || processes.contains { $0.history.clients.isEmpty } ? nil : ()
    }
  }

  private func start(_ node: ClusterNode, bootstraps: Bool = false) async throws {
    // Members learn each other's racks by gossip.
    let joining = ["--start-join-addrs", cluster.others(than: node).map(\.gossipAddress).joined(separator: ",")]
    let kafka = ["--kafka-port", "9092", "--kafka-rack", Self.racks[cluster.number(of: node)]]
    try await node.start((bootstraps ? ["--bootstrap"] : joining) + kafka + Self.smallSegments)
    try await node.awaitServing()
  }

  // MARK: A round

  /// - Parameter follower: 0 or 1, for a fault that hits one.
  func round(_ fault: KafkaFault, follower: Int) async throws {
    let leader = try await agreedLeader()
    let node = fault.hitsFollower ? cluster.others(than: leader)[follower] : leader
    let prompt = processes.filter { fault.isOvercome(with: $0.timeouts) }
    let rest = processes.filter { !fault.isOvercome(with: $0.timeouts) }
    counts[fault, default: 0] += 1
    let title = "\(counts.values.reduce(0, +)). \(fault.rawValue) (\(node.name) at \(Self.now))"

    let began = Self.now
    try await fault.cause(at: node, leader: leader, cluster, network)
    let caused = Self.now
    let moment = fault.replacesLeader ? try await election(among: cluster.others(than: node)) : caused
    if prompt.isEmpty {
      try await Task.sleep(for: .milliseconds(Self.outage))  // The length of the fault, not a wait for its effect.
    }
    try await awaitResumption(of: prompt, since: moment, within: 2 * Self.allowedWait)
    try await repair(fault, at: node)
    let repaired = Self.now
    try await awaitResumption(of: prompt, since: moment, within: Self.hang)
    try await awaitResumption(of: rest, since: repaired, within: Self.hang)

    let backoff = fault.holdsClientsPackets ? repaired - caused : 0
    let raced = racedReaders(
      of: prompt, since: moment, during: began...max(began, repaired),
      allowed: repaired - moment + Self.allowedWait + backoff)
    if !raced.isEmpty { races += 1 }
    let excused = races <= 1 + counts.values.reduce(0, +) / Self.faultsForEachRace ? raced : []
    for client in excused { say("RACE: \(title): \(client) waited until the fault had ended") }
    let waits = [
      judge(
        prompt, since: moment, fault.replacesLeader ? .newLeader : .fault,
        allowed: fault.silencesLeader ? Self.allowedWaitInSilence : Self.allowedWait, excused: excused, title),
      judge(rest, since: repaired, .repair, allowed: Self.allowedWait + backoff, title),
    ]
    say("\(title), lasting \(repaired - caused) ms: \(waits.compactMap { $0 }.joined(separator: "; "))")
  }

  private func repair(_ fault: KafkaFault, at node: ClusterNode) async throws {
    switch fault {
    case .leaderKilled, .followerKilled, .leaderStopped:
      try await eventually("\(node.name) ends") { () -> Void? in node.isRunning ? nil : () }
      try keepLog(of: node)
      try await start(node)
    case .leaderPaused, .followerPaused: node.send(SIGCONT)
    default: try await network.heal()
    }
  }

  private func roleChange(of node: ClusterNode) -> [String: String]? {
    let message = "the node's role changed"
    return node.log.lines(containing: message).last.flatMap { LogdProcess.logLine(message, in: $0) }
  }

  /// Waits until all nodes follow the same one.
  private func agreedLeader() async throws -> ClusterNode {
    try await eventually("all nodes know the leader", every: Self.interval) { () -> ClusterNode? in
      let changes = cluster.nodes.map { roleChange(of: $0) ?? [:] }
      guard Set(changes.map { [$0["leader"], $0["term"]] }).count == 1 else { return nil }
      return changes.firstIndex { $0["role"] == "leader" }.map { cluster.nodes[$0] }
    }
  }

  /// Waits until one of the nodes leads, and returns when it began to.
  private func election(among nodes: [ClusterNode]) async throws -> Int {
    let time = try await eventually("another node leads", every: Self.interval) { () -> String? in
      nodes.compactMap { roleChange(of: $0) }.first { $0["role"] == "leader" }?["ts"]
    }
    let date = try Date.ISO8601FormatStyle(includingFractionalSeconds: true).parse(time)
    return Int(date.timeIntervalSince1970 * 1000)
  }

  // MARK: The clients' waits

  /// The clients that are not known to hang, and how long each took to resume; nil: it has not.
  private func waits(of processes: [KafkaClients], since moment: Int) -> [(client: String, wait: Int?)] {
    var waits: [(client: String, wait: Int?)] = []
    for process in processes {
      for client in process.history.clients where !hung.contains("\(process.name) \(client)") {
        let resumption = process.history.resumption(of: client, after: moment)
        waits.append(("\(process.name) \(client)", resumption.map { $0 - moment }))
      }
    }
    return waits
  }

  private func waiting(_ processes: [KafkaClients], since moment: Int) throws -> [String] {
    for process in processes {
      try process.expectRunning()
      try process.readJournal()
    }
    return waits(of: processes, since: moment).filter { $0.wait == nil }.map(\.client)
  }

  private func awaitResumption(of processes: [KafkaClients], since moment: Int, within limit: Int) async throws {
    try await eventually("the clients resume", every: Self.interval) { () -> Void? in
      try waiting(processes, since: moment).isEmpty || Self.now > moment + limit ? () : nil
    }
  }

  /// The rack readers that waited too long, and whose log shows librdkafka's race.
  ///
  /// - Parameter allowed: the longest wait of one that stays with a failed node until that is back.
  private func racedReaders(
    of processes: [KafkaClients], since moment: Int, during fault: ClosedRange<Int>, allowed: Int
  ) -> [String] {
    var readers: [String] = []
    for process in processes {
      for (client, wait) in waits(of: [process], since: moment) {
        let id = String(client.dropFirst(process.name.count + 1))
        guard id.hasPrefix("rack-"), let wait, wait > Self.allowedWait, wait <= allowed else { continue }
        if PartitionMoves(of: id, log: process.log).hasRace(during: fault) { readers.append(client) }
      }
    }
    return readers
  }

  /// Records the waits, and describes the longest.
  private func judge(
    _ processes: [KafkaClients], since moment: Int, _ start: Start, allowed: Int, excused: [String] = [],
    _ title: String
  ) -> String? {
    let waits = waits(of: processes, since: moment)
    for (client, wait) in waits {
      longestWaits[client, default: [:]][start] = max(longestWaits[client]?[start] ?? 0, wait ?? Self.hang)
      if wait == nil { hung.insert(client) }
      guard wait ?? .max > allowed, !excused.contains(client) else { continue }
      let outcome = wait.map { "waited \($0) ms" } ?? "hangs"
      let violation = "\(title): \(client) \(outcome) after \(start.rawValue) at \(moment)"
      violations.append(violation)
      say("TOO LONG: \(violation)")
    }
    let longest = waits.max { $0.wait ?? .max < $1.wait ?? .max }
    return longest.map { "\($0.wait ?? Self.hang) ms after \(start.rawValue) (\($0.client))" }
  }

  // MARK: Ending

  /// Stops the clients, prints the totals, and returns all that went wrong.
  func end() async throws -> [String] {
    _ = try await agreedLeader()
    for process in processes { try process.beginStopping() }
    for process in processes { violations += try await process.violations() }
    for node in cluster.nodes { try keepLog(of: node) }
    for fault in KafkaFault.allCases { say("\(counts[fault] ?? 0) times \(fault.rawValue)") }
    say("the longest waits in ms, after: \(Start.allCases.map(\.rawValue).joined(separator: "; "))")
    for (client, waits) in longestWaits.sorted(by: { $0.key < $1.key }) {
      say("  \(client): \(Start.allCases.map { waits[$0]?.description ?? "-" }.joined(separator: "; "))")
    }
    for process in processes {
      say("\(process.name): \(process.history.writtenCount) records written")
      for (error, count) in process.history.retries.sorted(by: { $0.key < $1.key }) { say("  \(count) times \(error)") }
    }
    return violations
  }

  private func keepLog(of node: ClusterNode) throws {
    try Data(node.log.utf8).write(to: URL(fileURLWithPath: "\(directory)/\(node.name)-\(Self.now).log"))
  }

  /// Unbuffered, so that a long run shows its progress in a pipe too.
  private func say(_ line: String) { FileHandle.standardOutput.write(Data("\(line)\n".utf8)) }
}
