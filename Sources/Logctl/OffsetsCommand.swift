import ArgumentParser
import Basics
import ProgLogClient

/// Shows which offsets the log has.
struct OffsetsCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "offsets",
    abstract: "Shows where the log begins and ends, or the offset at a given time.",
    discussion: """
      Prints the offset of the oldest record and the one that the next record will get. With --time, prints only the \
      offset from which to read everything appended at that time or later.

      Examples:
        logctl offsets
        logctl offsets --time 2026-11-21T15:04:05Z
        logctl offsets --time 90m --format json
        logctl offsets --topic orders
        logctl offsets --topic orders --partition 3 --time 1h
      """)

  enum Format: String, CaseIterable, ExpressibleByArgument {
    case text
    case json
  }

  @Option(
    parsing: .unconditional,
    help: ArgumentHelp("A time: \(PointInTime.forms).", valueName: "time"),
    transform: { try PointInTime(argument: $0) })
  var time: PointInTime?

  @Option(help: "text: for people and scripts; json: an object.")
  var format = Format.text

  @OptionGroup(title: "Topic Options") var topic: TopicOptions
  @OptionGroup var connection: ConnectionOptions

  func run() async throws {
    try await self.connection.withClient { client in
      if let topic = self.topic.topic { return try await self.printOffsets(of: topic, client) }
      let range = try await client.offsets()
      var found: UInt64?
      if let time = self.time { found = try await client.offset(at: time.date) }
      var output = Output(isLive: false)
      switch self.format {
      case .text: try output.write(Array(Self.text(range, found: found).utf8))
      case .json:
        try output.write(
          try JSONText.line(JSONOffsets(earliest: range.lowerBound, latest: range.upperBound, offset: found)))
      }
      try output.flush()
    }
  }

  private struct JSONOffsets: Encodable {
    let earliest: UInt64
    let latest: UInt64
    /// At the time that was asked for.
    let offset: UInt64?
    /// The partition, if the offsets are those of a topic.
    var partition: Int?
  }

  private func printOffsets(of topic: String, _ client: ProgLogClient) async throws {
    var partitions: [PartitionOffsets] = []
    if let partition = self.topic.partition.map({ Int($0) }) {
      partitions = [
        PartitionOffsets(partition: partition, range: try await client.offsets(topic: topic, partition: partition))
      ]
    } else {
      partitions = try await client.offsets(topic: topic).enumerated().map {
        PartitionOffsets(partition: $0.offset, range: $0.element)
      }
    }
    if let time = self.time {
      for place in partitions.indices {
        partitions[place].found = try await client.offset(
          at: time.date, topic: topic, partition: partitions[place].partition)
      }
    }
    var output = Output(isLive: false)
    switch self.format {
    case .text where self.topic.partition != nil:
      try output.write(Array(Self.text(partitions[0].range, found: partitions[0].found).utf8))
    case .text: try output.write(Array(Self.table(partitions).utf8))
    case .json:
      for partition in partitions {
        try output.write(
          try JSONText.line(
            JSONOffsets(
              earliest: partition.range.lowerBound, latest: partition.range.upperBound, offset: partition.found,
              partition: partition.partition)))
      }
    }
    try output.flush()
  }

  struct PartitionOffsets: Equatable {
    var partition: Int
    var range: Range<UInt64>
    /// At the time that was asked for.
    var found: UInt64?
  }

  static func table(_ partitions: [PartitionOffsets]) -> String {
    guard partitions.allSatisfy({ $0.found == nil }) else {
      return TextTable.text([["PARTITION", "OFFSET"]] + partitions.map { ["\($0.partition)", "\($0.found ?? 0)"] })
    }
    return TextTable.text(
      [["PARTITION", "EARLIEST", "LATEST"]]
        + partitions.map { ["\($0.partition)", "\($0.range.lowerBound)", "\($0.range.upperBound)"] })
  }

  static func text(_ range: Range<UInt64>, found: UInt64?) -> String {
    if let found { return "\(found)\n" }
    return "earliest  \(range.lowerBound)\nlatest    \(range.upperBound)\n"
  }
}
