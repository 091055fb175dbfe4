import ArgumentParser
import ProgLogAPI
import ProgLogClient

/// Shows and sets the limits of the replicated tables.
struct ClusterLimitsCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "limits",
    abstract: "Shows how full the tables of producers, groups and transactions are, and sets their limits.",
    discussion: """
      Every member holds these tables in memory, so raise its memory with them. A table that is above its new limit keeps \
      what it has, and does not grow. Setting a limit needs version 3 of the cluster.

      Examples:
        logctl cluster limits
        logctl cluster limits --producer-pairs 1000000 --group-bytes 64MiB
      """)

  @Option(
    help: ArgumentHelp(
      "Pairs of idempotent producer and partition that were active in the last 5 minutes.", valueName: "count"))
  var producerPairs: UInt64?

  @Option(
    help: ArgumentHelp("All consumer groups with their offsets, such as 64MiB.", valueName: "size"),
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
    let unit: String
    let used: UInt64
    let limit: UInt64

    init(_ table: String, in unit: String, _ use: Proglog_Admin_V1_LimitsResponse.Table) {
      (self.table, self.unit, self.used, self.limit) = (table, unit, use.used, use.limit)
    }

    var cells: [String] {
      let amounts = [self.used, self.limit].map {
        self.unit == "bytes" ? ProduceProgress.size(Int(clamping: $0)) : "\($0) \(self.unit)"
      }
      return [self.table] + amounts + ["\(self.used / max(1, self.limit / 100))%"]
    }
  }

  func run() async throws {
    let changes = (self.producerPairs ?? self.groupBytes ?? self.transactionBytes) != nil
    try await self.connection.withLeader { leader in
      let limits = try await leader { client, address in
        guard changes else { return try await client.limits(at: address) }
        return try await client.setLimits(
          producerPairs: self.producerPairs, groupBytes: self.groupBytes, transactionBytes: self.transactionBytes,
          at: address)
      }
      let rows = [
        Row("producers", in: "pairs", limits.producerPairs), Row("groups", in: "bytes", limits.groupBytes),
        Row("transactions", in: "bytes", limits.transactionBytes),
      ]
      try self.format.print(rows, TextTable.text([["TABLE", "USED", "LIMIT", "FULL"]] + rows.map(\.cells)))
    }
  }
}
