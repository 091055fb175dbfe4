import ArgumentParser
import Basics
import ProgLogClient

/// Prints records.
struct ConsumeCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "consume",
    abstract: "Prints records in log order.",
    discussion: """
      Prints the records from --from up to the one that is the newest at the start. With --follow, also prints new \
      records, until it is interrupted (Ctrl-C). If the connection is lost, logctl reconnects; no record is missed or \
      printed twice.

      Examples:
        logctl consume
        logctl consume --from 100 --limit 10 --format offset-value
        logctl consume --from latest --follow
        logctl consume --from-time 2026-11-21T15:04:05Z --max-records 10
        logctl consume --from-time 1h --follow
        logctl consume --format json | jq .offset
        logctl consume --from 7 --limit 1 --format raw > picture.png

      With --topic, prints the records of a topic: of one partition, or of all of them as they arrive. Those of each \
      partition keep their order.

        logctl consume --topic orders --print partition,key
        logctl consume --topic orders --partition 3 --from 100 --limit 10
        logctl consume --topic orders --format json --follow

      With --group, joins a consumer group, which divides the partitions among its members and remembers how far they \
      have read. logctl commits a record once it is written to standard output, so the next run continues after it. \
      --from and --from-time apply only to partitions that the group has not read; 'logctl groups reset' moves the others.

        logctl consume --topic orders --group billing
        logctl consume --topic orders --group billing --follow
      """)

  @Option(
    help: ArgumentHelp(
      "The first record: an offset, earliest or latest (only new ones). Default: earliest.", valueName: "position"),
    transform: ConsumePosition.init(argument:))
  var from = ConsumePosition.earliest

  @Option(
    parsing: .unconditional,
    help: ArgumentHelp(
      "Start with the records appended at that time or later: \(PointInTime.forms).",
      valueName: "time"),
    transform: { try PointInTime(argument: $0) })
  var fromTime: PointInTime?

  @Flag(name: .shortAndLong, help: "Wait for new records and print them as they arrive.")
  var follow = false

  @Option(
    name: [.customShort("n"), .long, .customLong("max-records")],
    help: ArgumentHelp("Stop after this many records.", valueName: "count"))
  var limit: UInt64?

  @Option(
    help: """
      text: value and newline; offset-value: offset, tab, value, newline; json: one object per line, with value, or \
      value_base64 if the value is not UTF-8; base64: one line per value; raw: the values and nothing else.
      """)
  var format = RecordFormat.text

  @Option(help: ArgumentHelp("Read the topic as a member of this consumer group, and commit.", valueName: "name"))
  var group: String?

  @OptionGroup(title: "Topic Options") var topic: TopicOptions
  @OptionGroup(title: "Topic Options") var printing: TopicPrintOptions
  @OptionGroup var connection: ConnectionOptions

  /// Where to begin, whichever way it was said.
  var position: ConsumePosition { self.fromTime.map { .time($0.date) } ?? self.from }

  func validate() throws {
    if self.fromTime != nil, self.from != .earliest {
      throw ValidationError("give --from or --from-time, not both")
    }
    if let group = self.group {
      if group.isEmpty { throw ValidationError("--group needs a name") }
      if self.topic.topic == nil { throw ValidationError("--group needs --topic") }
      if self.topic.partition != nil {
        throw ValidationError("give --group or --partition, not both: the group assigns the partitions")
      }
    }
    try self.printing.validate(with: self.topic, self.format)
  }

  func run() async throws {
    try await self.connection.withClient { client in
      // A member that is killed holds up its group until its session ends.
      if self.follow || self.group != nil {
        try await Interruption.stopping { try await self.printRecords(of: client) }
      } else {
        try await self.printRecords(of: client)
      }
    }
  }

  private func printRecords(of client: ProgLogClient) async throws {
    let printer = RecordPrinter(format: self.format, isLive: self.follow)
    guard let topic = self.topic.topic else {
      return try await printer.print(
        client.consume(from: self.position, follow: self.follow, limit: self.limit))
    }
    if let group = self.group { return try await self.printRecords(of: topic, in: group, client) }
    let records =
      if let partition = self.topic.partition {
        client.consume(
          topic: topic, partition: Int(partition), from: self.position, follow: self.follow, limit: self.limit)
      } else {
        client.consume(topic: topic, from: self.position, follow: self.follow, limit: self.limit)
      }
    try await printer.print(records, columns: self.printing.columns)
  }

  private func printRecords(of topic: String, in group: String, _ client: ProgLogClient) async throws {
    let format = TopicRecordFormat(format: self.format, columns: self.printing.columns)
    var configuration = GroupConfiguration()
    configuration.clientName = "logctl"
    try await client.withConsumer(
      group: group, topics: [topic], from: self.position, follow: self.follow, limit: self.limit,
      configuration: configuration
    ) { consumer in
      // Nothing stays in a buffer: asking for the next batch lets this one be committed.
      var output = Output(isLive: true)
      for try await batch in consumer.batches { try output.write(batch.flatMap { try format.bytes(of: $0) }) }
    }
  }
}

extension ConsumePosition {
  /// `earliest`, `latest` or an offset.
  init(argument: String) throws(ValidationError) {
    switch argument {
    case "earliest": self = .earliest
    case "latest": self = .latest
    default:
      guard let offset = UInt64(argument) else {
        throw ValidationError("'\(argument)' is neither an offset (0 or more) nor earliest nor latest")
      }
      self = .offset(offset)
    }
  }
}

/// Prints what comes.
struct TailCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "tail",
    abstract: "Prints new records as they arrive, until it is interrupted.",
    discussion: """
      The same as 'logctl consume --from latest --follow'. With --last, it starts that many records earlier.

      Examples:
        logctl tail
        logctl tail --last 10 --format offset-value
        logctl tail --topic orders --print partition,key
      """)

  @Option(help: ArgumentHelp("Print this many of the newest records first.", valueName: "count"))
  var last: UInt64 = 0

  @Option(
    name: [.customShort("n"), .long, .customLong("max-records")],
    help: ArgumentHelp("Stop after this many records.", valueName: "count"))
  var limit: UInt64?

  @Option(help: "As for 'logctl consume': text, offset-value, json, base64 or raw.")
  var format = RecordFormat.text

  @OptionGroup(title: "Topic Options") var topic: TopicOptions
  @OptionGroup(title: "Topic Options") var printing: TopicPrintOptions
  @OptionGroup var connection: ConnectionOptions

  func validate() throws { try self.printing.validate(with: self.topic, self.format) }

  func run() async throws {
    try await self.connection.withClient { client in
      try await Interruption.stopping {
        if let topic = self.topic.topic { return try await self.printRecords(of: topic, client) }
        let position = try await self.position(client)
        try await RecordPrinter(format: self.format, isLive: true).print(
          client.consume(from: position, follow: true, limit: self.limit))
      }
    }
  }

  private func position(_ client: ProgLogClient) async throws -> ConsumePosition {
    self.last > 0 ? .offset(self.first(of: try await client.offsets())) : .latest
  }

  /// The oldest of the newest records that are wanted.
  private func first(of log: Range<UInt64>) -> UInt64 {
    log.upperBound - min(self.last, log.upperBound - log.lowerBound)
  }

  private func printRecords(of topic: String, _ client: ProgLogClient) async throws {
    let printer = RecordPrinter(format: self.format, isLive: true)
    let records: TopicConsumer
    if let partition = self.topic.partition.map({ Int($0) }) {
      let position: ConsumePosition =
        self.last > 0
        ? .offset(self.first(of: try await client.offsets(topic: topic, partition: partition))) : .latest
      records = client.consume(topic: topic, partition: partition, from: position, follow: true, limit: self.limit)
    } else {
      // Also where each partition ends now: those that are added later are read from their beginning.
      let partitions = self.last > 0 ? try await client.offsets(topic: topic) : []
      let offsets = partitions.enumerated().map { ($0.offset, self.first(of: $0.element)) }
      records = client.consume(
        topic: topic, from: .latest, continuing: Dictionary(uniqueKeysWithValues: offsets), follow: true,
        limit: self.limit)
    }
    try await printer.print(records, columns: self.printing.columns)
  }
}
