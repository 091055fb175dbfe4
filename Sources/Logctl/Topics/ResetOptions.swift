import ArgumentParser
import ProgLogClient

/// The position to which a consumer group or a queue is reset.
struct ResetOptions: ParsableArguments {
  struct Move: Encodable {
    /// Absent for a consumer group, which is reset in one topic.
    var topic: String?
    let partition: Int
    let old: UInt64?
    let new: UInt64
    /// Absent unless it is true.
    var dryRun: Bool?

    enum CodingKeys: String, CodingKey {
      case topic, partition, old, new
      case dryRun = "dry_run"
    }
  }

  @Option(name: .shortAndLong, help: ArgumentHelp("Only this partition.", valueName: "number"))
  var partition: UInt32?

  @Option(
    help: ArgumentHelp("An offset, earliest or latest.", valueName: "position"),
    transform: ConsumePosition.init(argument:))
  var to: ConsumePosition?

  @Option(
    parsing: .unconditional,
    help: ArgumentHelp("The first record appended at that time or later: \(PointInTime.forms).", valueName: "time"),
    transform: { try PointInTime(argument: $0) })
  var toTime: PointInTime?

  @Flag(help: "Only print what would change.")
  var dryRun = false

  @Option(help: "table: for people; json: one object per line.")
  var format = ListFormat.table

  func validate() throws {
    guard (self.to == nil) != (self.toTime == nil) else {
      throw ValidationError("give the new position with either --to or --to-time")
    }
  }

  func offset(in partition: Int, of topic: String, _ client: ProgLogClient) async throws -> UInt64 {
    if let time = self.toTime { return try await client.offset(at: time.date, topic: topic, partition: partition) }
    let range = try await client.offsets(topic: topic, partition: partition)
    guard case .offset(let offset) = self.to else { return self.to == .earliest ? range.lowerBound : range.upperBound }
    guard range.lowerBound...range.upperBound ~= offset else {
      throw ProgLogError.ofPartition(partition, in: topic, requested: offset, range: range)
    }
    return offset
  }

  func print(_ moves: [Move]) throws {
    var moves = moves
    for index in moves.indices where self.dryRun { moves[index].dryRun = true }
    let rows = moves.map { [$0.topic ?? "", "\($0.partition)", $0.old?.description ?? "-", "\($0.new)"] }
    let table = [["TOPIC", "PARTITION", "OLD", "NEW"]] + rows
    try self.format.print(
      moves, TextTable.text(moves.first?.topic == nil ? table.map { Array($0.dropFirst()) } : table))
  }
}
