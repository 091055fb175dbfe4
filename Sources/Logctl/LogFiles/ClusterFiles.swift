import ArgumentParser
import CommitLog
import LogFormat
import ProgLogAPI
import ProgLogClient
import ReplicatedState

/// Shows what each member has on its disk.
struct LogStatusCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "status", abstract: "Shows each member's segments and merged files, and how far the archive is.",
    discussion: """
      This command asks a running cluster. A member that is LACKING files fetches them from the others, and does not \
      count as a copy until it has them.

      Examples:
        logctl log status
        logctl log status --format json | jq .disk.free_bytes
      """)

  @Option(help: "table: for people; json: one object per line.")
  var format = ListFormat.table

  @OptionGroup var connection: ConnectionOptions

  func run() async throws {
    try await self.connection.withServers {
      try await ClusterFiles($0, timeout: .seconds(self.connection.timeout)).printStatus(self.format)
    }
  }
}

/// The files of all members of a running cluster.
struct ClusterFiles {
  /// For a member to read its largest file.
  private static let verifyTimeout = Duration.seconds(600)
  private static let progressInterval = Duration.seconds(5)

  /// A member, and the way on which it has answered.
  private struct Member {
    var name: String
    var client: AdminClient
    var address: NodeAddress

    /// The client for calls that read whole files.
    var reader: AdminClient {
      var reader = self.client
      reader.timeout = ClusterFiles.verifyTimeout
      return reader
    }
  }

  private let client: AdminClient
  private let seeds: [NodeAddress]
  private let servers: [ClusterServer]

  init(_ servers: ServerAccess, timeout: Duration) async throws {
    self.client = AdminClient(timeout: timeout, security: servers.security)
    self.seeds = servers.seeds
    var configuration = ClientConfiguration(seeds: servers.seeds)
    (configuration.security, configuration.timeout) = (servers.security, timeout)
    self.servers = try await ProgLogClient.withClient(configuration) { try await $0.servers() }
  }

  private func reach(_ server: ClusterServer) async throws -> (member: Member, report: NodeReport) {
    try await self.client.ask(server.id, at: NodeAddress(parsing: server.address), orThrough: self.seeds) {
      (Member(name: server.id, client: $0, address: $1), try await $0.status(of: $1))
    }
  }

  func printStatus(_ format: ListFormat) async throws {
    var statuses: [MemberFilesView] = []
    for server in self.servers {
      do {
        let (member, report) = try await self.reach(server)
        let files = try await member.client.files(at: member.address)
        statuses.append(MemberFilesView(name: server.id, files, report))
      } catch {
        statuses.append(MemberFilesView(name: server.id, error: Failure.text(error)))
      }
    }
    try format.print(statuses, MemberFilesView.table(statuses))
    if statuses.contains(where: { $0.error != nil }) { throw ExitCode(FailureCode.other.rawValue) }
  }

  /// - Parameter readsObjects: whether the leader reads the files in object storage too.
  func verify(readsObjects: Bool) async throws {
    var members: [Member] = []
    var isSound = true
    var stored: (objects: [String], leader: Member)?
    for server in self.servers {
      let member = try await self.reach(server).member
      members.append(member)
      let names = try await member.client.files(at: member.address, withNames: true).names
      let (objects, files) = (names.filter(Self.isObject), names.filter { !Self.isObject($0) })
      if !objects.isEmpty { stored = (objects, member) }
      try Terminal.say("\(member.name): reading \(files.count) merged files")
      for file in files {
        guard let damage = try await member.reader.verifyFile(file, at: member.address) else { continue }
        isSound = false
        try Terminal.say("  DAMAGE: \(file): \(damage); the member fetches it again")
      }
    }
    if readsObjects, let stored, try await !self.verify(stored.objects, at: stored.leader) { isSound = false }
    var hasUnreadObjects = false
    for member in members {
      guard let remote = try await member.client.status(of: member.address).remote else { continue }
      hasUnreadObjects = !readsObjects || stored == nil
      guard let problem = remote.problem.nonEmpty else { continue }
      isSound = false
      try Terminal.say("\(member.name): \(problem)")
    }
    if hasUnreadObjects {
      try Terminal.say("the files in object storage were not read; 'logctl backup verify' reads them")
    }
    guard try await self.compareEntries(of: members), isSound else { throw ExitCode(FailureCode.other.rawValue) }
    try Terminal.say("all \(members.count) members have the same files and entries")
  }

  private static func isObject(_ name: String) -> Bool { name.hasSuffix(MergedFile.objectSuffix) }

  /// - Returns: whether all are sound.
  private func verify(_ objects: [String], at leader: Member) async throws -> Bool {
    try Terminal.say("reading \(objects.count) files in object storage")
    var (isSound, shown) = (true, ContinuousClock.now)
    for (count, object) in objects.enumerated() {
      if .now - shown > Self.progressInterval {
        Terminal.complain("read \(count) of \(objects.count)")
        shown = .now
      }
      guard let damage = try await leader.reader.verifyFile(object, at: leader.address) else { continue }
      isSound = false
      try Terminal.say("  DAMAGE: \(damage); the leader tries to repair it")
    }
    return isSound
  }

  private func compareEntries(of members: [Member]) async throws -> Bool {
    var rest = try await self.commonEntries(of: members, within: 0..<UInt64.max)
    try Terminal.say("comparing \(rest.count) entries")
    while !rest.isEmpty {
      var answers: [Proglog_Admin_V1_VerifyEntriesResponse?: [String]] = [:]
      for member in members {
        do {
          answers[try await member.reader.verifyEntries(rest, at: member.address), default: []].append(member.name)
        } catch {
          throw ClusterRefusal(description: "\(member.name): \(Failure.text(error))")
        }
      }
      if answers[nil] != nil {
        // They were merged meanwhile.
        rest = try await self.commonEntries(of: members, within: rest.dropFirst())
      } else if answers.count == 1, let end = answers.keys.first??.endIndex, end > rest.lowerBound {
        rest = min(end, rest.upperBound)..<rest.upperBound
      } else {
        let groups = answers.values.map { $0.joined(separator: ", ") }.sorted().joined(
          separator: " differ from those of ")
        try Terminal.say("  DAMAGE: from entry \(rest.lowerBound) on, the entries of \(groups)")
        return false
      }
    }
    return true
  }

  /// Those that are committed, and in the segments of all members.
  private func commonEntries(of members: [Member], within limits: Range<UInt64>) async throws -> Range<UInt64> {
    var (first, end) = (limits.lowerBound, limits.upperBound)
    for member in members {
      let report = try await member.client.status(of: member.address)
      (first, end) = (max(first, report.firstIndex), min(end, min(report.commitIndex, report.flushedIndex) &+ 1))
    }
    return min(first, end)..<end
  }
}
