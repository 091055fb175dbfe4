import ArgumentParser
import ProgLogAPI
import ProgLogClient

/// Shows and sets the limits of the replicated tables.
struct ClusterLimitsCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "limits",
    abstract: "Shows how full the tables and the teams' shares of them are, and sets limits.",
    discussion: """
      Every member holds these tables in memory, so they grow only as far as the smallest voter's memory allows. A table that is above its new limit keeps \
      what it has, and does not grow.

      Examples:
        logctl cluster limits
        logctl cluster limits --producer-pairs 1000000 --group-bytes 64MiB
      """)

  @Option(
    help: ArgumentHelp(
      "Pairs of idempotent producer and partition that were active in the last 5 minutes.", valueName: "count"))
  var producerPairs: UInt64?

  @Option(
    help: ArgumentHelp(
      "All consumer groups with their offsets, and separately all queues, such as 64MiB.", valueName: "size"),
    transform: { try ByteCount.bytes(argument: $0) })
  var groupBytes: UInt64?

  @Option(
    help: ArgumentHelp("All transactional IDs with their open transactions, such as 32MiB.", valueName: "size"),
    transform: { try ByteCount.bytes(argument: $0) })
  var transactionBytes: UInt64?

  @Option(help: "table: for people; json: one object per line.")
  var format = ListFormat.table

  @OptionGroup var connection: ConnectionOptions

  private struct Row: Encodable {
    let table: String
    let team: String?
    let unit: String
    let used: UInt64
    let limit: UInt64?
    let memoryLimit: UInt64?

    enum CodingKeys: String, CodingKey {
      case table, team, unit, used, limit
      case memoryLimit = "memory_limit"
    }

    init(_ table: String, in unit: String, _ use: Proglog_Admin_V1_LimitsResponse.Table) {
      self.table = table
      self.team = use.team.isEmpty ? nil : use.team
      self.unit = unit
      self.used = use.used
      self.limit = use.limit == 0 && self.team == nil ? nil : use.limit
      self.memoryLimit = use.hasMemoryLimit ? use.memoryLimit : nil
    }

    var cells: [String] {
      let name = self.team.map { "\(self.table) of \(GroupView.shown($0))" } ?? self.table
      guard let limit = self.memoryLimit ?? self.limit else { return [name, self.amount(self.used), "-", "-"] }
      let percent = Int((Double(self.used) * 100 / Double(max(limit, 1))).rounded(.down))
      return [name, self.amount(self.used), self.amount(limit) + (self.memoryLimit == nil ? "" : " *"), "\(percent)%"]
    }

    private func amount(_ count: UInt64) -> String {
      self.unit == "bytes" ? ProduceProgress.size(Int(clamping: count)) : "\(count) \(self.unit)"
    }
  }

  private static let memoryNote = "\n* The memory of the smallest voter allows no more. These tables share it.\n"

  func run() async throws {
    let changes = (self.producerPairs ?? self.groupBytes ?? self.transactionBytes) != nil
    try await self.connection.withLeader { leader in
      let limits = try await leader { client, address in
        guard changes else { return try await client.limits(at: address) }
        return try await client.setLimits(
          producerPairs: self.producerPairs, groupBytes: self.groupBytes, transactionBytes: self.transactionBytes,
          at: address)
      }
      let rows =
        [
          Row("producers", in: "pairs", limits.producerPairs), Row("groups", in: "bytes", limits.groupBytes),
          Row("transactions", in: "bytes", limits.transactionBytes),
        ] + limits.others.map { Row($0.name, in: $0.unit, $0) }
      let table = TextTable.text([["TABLE", "USED", "LIMIT", "FULL"]] + rows.map(\.cells))
      try self.format.print(rows, table + (rows.contains { $0.memoryLimit != nil } ? Self.memoryNote : ""))
    }
  }
}
