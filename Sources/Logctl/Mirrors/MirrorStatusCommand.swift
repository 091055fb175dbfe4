import ArgumentParser
import KafkaClient
import LogFormat
import Mirror
import MirrorMessages
import ProgLogAPI
import ReplicatedState

struct MirrorStatusCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "status", abstract: "Shows how far topics and groups are behind the source.",
    discussion: """
      It asks both clusters. It exits with 1 if a partition is not being copied, if no copier runs, or if a topic was \
      written at the source after its promotion. If the source does not answer, it shows the copier's last report. So it \
      does with --kube from outside the cluster, unless you give --from or --command-config.

      Examples:
        logctl mirror status old
        logctl mirror status old --format json | jq 'select(.lag > 0)'
      """)

  /// A copier reports every five seconds, and may wait for the source for thirty.
  private static let silenceMilliseconds: UInt64 = 45_000

  @OptionGroup var mirror: MirrorArguments

  @Option(help: "table: for people; json: one object per line, for each partition and each group.")
  var format = ListFormat.table

  private struct Row: Encodable {
    var topic: String?
    var partition: Int32?
    var group: String?
    var state: String
    var end: UInt64?
    var lag: UInt64?
    var problem: String?
  }

  func run() async throws {
    // The address that the copier uses may mean nothing here, or something else.
    if self.mirror.connection.kubernetes.isRemote, self.mirror.from == nil, self.mirror.commandConfig == nil {
      return try await self.mirror.withTarget { target, _ in try self.show(try await target.describe(), problems: []) }
    }
    try await self.mirror.withLink { link, target, _ in
      do { try await self.compare(link, target) } catch let error as KafkaClientError {
        try self.show(try await target.describe(), problems: [error.description])
      }
    }
  }

  private func compare(_ link: MirrorLink, _ target: MirrorConnection) async throws {
    let status = try await link.status()
    let groups = try await link.groups().groups
    let rows =
      status.partitions.map {
        Row(
          topic: $0.name.topic, partition: $0.name.index, state: Self.state(of: [$0]), end: $0.end.rawValue,
          lag: $0.lag,
          problem: $0.problem)
      } + groups.map { Row(group: $0.name, state: Self.state(of: $0), lag: $0.lag, problem: $0.problem ?? $0.conflict) }
    try self.format.print(rows, Self.text(status, groups))
    var problems = status.problems + groups.compactMap { group in group.conflict.map { "group \(group.name): \($0)" } }
    if status.partitions.contains(where: { !$0.isPromoted }) {
      let answer = try await target.describe()
      problems += Self.silence(answer) ?? (problems.isEmpty ? Self.problems(ofCopier: answer) : [])
    }
    try Self.finish(problems)
  }

  /// Shows what this cluster knows by itself.
  private func show(_ answer: Proglog_Admin_V1_DescribeMirrorResponse, problems: [String]) throws {
    let topics = (self.mirror.topics ?? .all).select(try MirrorView(answer).topics, by: \.name)
    guard !topics.isEmpty else { throw problems.first.map { MirrorError($0) } ?? self.mirror.lackOfTopics(answer) }
    var problems = problems
    if topics.contains(where: { !$0.isPromoted }) {
      problems += Self.silence(answer) ?? Self.problems(ofCopier: answer)
    }
    if answer.report.lateOffsets > 0 {
      problems.append("\(answer.report.lateOffsets.counting("offset")) were written at the source after the promotion")
    }
    func state(_ topic: MirrorView.Topic, _ partitions: [MirrorView.Partition]) -> String {
      if topic.isPromoted { return "promoted" }
      return partitions.contains { $0.progress.halt != nil } ? "halted" : problems.isEmpty ? "copying" : "unknown"
    }
    let rows = topics.flatMap { topic in
      topic.partitions.enumerated().map { index, partition in
        Row(
          topic: topic.name, partition: Int32(index), state: state(topic, [partition]), end: partition.end.rawValue,
          problem: partition.progress.halt?.description)
      }
    }
    let table = topics.map { [$0.name, "\($0.partitions.count)", state($0, $0.partitions), "?"] }
    try self.format.print(rows, TextTable.text([["TOPIC", "PARTITIONS", "STATE", "LAG"]] + table))
    Terminal.complain(answer.lastKnownLag)
    if problems.isEmpty {
      Terminal.complain("for the lag of each topic and group, give --from with an address of the source")
    }
    try Self.finish(problems)
  }

  private static func finish(_ problems: [String]) throws {
    for problem in problems { Terminal.complain(problem) }
    guard problems.isEmpty else { throw ExitCode(FailureCode.other.rawValue) }
  }

  /// nil if a copier has reported lately.
  static func silence(_ answer: Proglog_Admin_V1_DescribeMirrorResponse) -> [String]? {
    answer.hasReport && answer.report.ageMilliseconds < Self.silenceMilliseconds
      ? nil : ["no copier has reported to the leader lately: check that 'logctl mirror run' is running"]
  }

  private static func problems(ofCopier answer: Proglog_Admin_V1_DescribeMirrorResponse) -> [String] {
    answer.report.problem.isEmpty ? [] : ["the copier says: \(answer.report.problem)"]
  }

  private static func text(_ status: MirrorStatus, _ groups: [GroupSync.Group]) -> String {
    let topics = Dictionary(grouping: status.partitions, by: \.name.topic).sorted { $0.key < $1.key }.map {
      name, partitions in
      [name, "\(partitions.count)", Self.state(of: partitions), "\(partitions.reduce(0) { $0 + $1.lag })"]
    }
    let groups = groups.map { [$0.name, Self.state(of: $0), "\($0.lag)"] }
    return TextTable.text([["TOPIC", "PARTITIONS", "STATE", "LAG"]] + topics)
      + (groups.isEmpty ? "" : "\n" + TextTable.text([["GROUP", "STATE", "LAG"]] + groups))
  }

  private static func state(of partitions: [MirrorStatus.Partition]) -> String {
    if partitions.allSatisfy(\.isPromoted) { return partitions.contains { $0.lag > 0 } ? "written late" : "promoted" }
    if partitions.contains(where: \.isHalted) { return "halted" }
    if partitions.contains(where: { $0.problem != nil }) { return "unknown" }
    if partitions.contains(where: { $0.topic == nil }) { return "not here" }
    if partitions.contains(where: \.hasOpenTransaction) { return "open transaction" }
    return partitions.contains { $0.lag > 0 } ? "behind" : "up to date"
  }

  private static func state(of group: GroupSync.Group) -> String {
    if group.problem != nil { return "unknown" }
    if group.hasMoved {
      return group.hasMembersAtSource ? "on both sides" : group.isOvertaken ? "further at the source" : "moved"
    }
    if group.hasMembersAtSource { return "at the source" }
    return group.differing > 0 ? "behind" : "ready to move"
  }
}
