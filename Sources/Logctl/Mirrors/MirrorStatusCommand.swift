import ArgumentParser
import CommitLog
import KafkaClient
import Mirror
import ProgLogAPI

struct MirrorStatusCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "status", abstract: "Shows how far topics and groups are behind the source.",
    discussion: """
      It asks both clusters. It exits with 1 if a partition is not being copied, if no copier runs, or if a topic was \
      written at the source after its promotion.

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
    var lag: UInt64
    var problem: String?
  }

  func run() async throws {
    try await self.mirror.withLink { link, target, _ in
      let (status, groups) = (try await link.status(), try await link.groups().groups)
      let rows =
        status.partitions.map {
          Row(
            topic: $0.name.topic, partition: $0.name.index, state: Self.state(of: [$0]), end: $0.end.rawValue,
            lag: $0.lag,
            problem: $0.problem)
        } + groups.map { Row(group: $0.name, state: Self.state(of: $0), lag: $0.lag, problem: $0.problem) }
      try self.format.print(rows, Self.text(status, groups))
      let problems = status.problems + Self.problems(ofCopier: try await target.describe(), status)
      for problem in problems { Console.complain(problem) }
      guard problems.isEmpty else { throw ExitCode(FailureCode.other.rawValue) }
    }
  }

  private static func problems(
    ofCopier answer: Proglog_Admin_V1_DescribeMirrorResponse, _ status: MirrorStatus
  ) -> [String] {
    guard status.partitions.contains(where: { !$0.isPromoted }) else { return [] }
    guard answer.hasReport, answer.report.ageMilliseconds < Self.silenceMilliseconds else {
      return ["no copier has reported to the leader lately: check that 'logctl mirror run' is running"]
    }
    return answer.report.problem.isEmpty || !status.problems.isEmpty
      ? [] : ["the copier says: \(answer.report.problem)"]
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
    if group.hasMoved { return group.hasMembersAtSource ? "on both sides" : "moved" }
    if group.hasMembersAtSource { return "at the source" }
    return group.differing > 0 ? "behind" : "ready to move"
  }
}
