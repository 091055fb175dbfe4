import ArgumentParser
import Glibc
import KafkaProtocol
import ProgLogClient

/// Shows and changes topics.
struct TopicsCommand: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "topics",
    abstract: "Shows, creates, changes and deletes topics.",
    discussion: """
      A topic has one or more partitions, and each partition is an order of records of its own. Records with the same \
      key go to the same partition. Every cluster has the topic 'log', with one partition and records without keys: it \
      is what all commands use without --topic.

      Examples:
        logctl topics create orders --partitions 6
        logctl topics list
        logctl topics describe orders
        logctl topics alter orders --retention-age 7d
        logctl topics delete orders
        logctl produce --topic orders --key customer-7 "2 chairs"
        logctl consume --topic orders --print partition,key
      """,
    subcommands: [
      TopicsListCommand.self, TopicsDescribeCommand.self, TopicsCreateCommand.self, TopicsAlterCommand.self,
      TopicsTrimCommand.self, TopicsDeleteCommand.self, TopicsUndeleteCommand.self,
    ], aliases: ["topic"])
}

/// Lists them.
struct TopicsListCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "list", abstract: "Lists the topics that you may see.",
    discussion: """
      RECORDS are those that can be read now, counting those that compaction has removed between them. KEPT is what they \
      take on one server's disk, and WRITTEN the size of all that were ever appended. A dash is a figure that the server \
      does not have.

      Only a table on a terminal has the topic 'log' and KEPT by default. Scripts get them with --all, so that those which \
      count columns, or change every topic listed, keep working.

      Examples:
        logctl topics list
        logctl topics list --format json | jq -r .name
        logctl topics list --all --format json | jq '{name, kept_bytes}'
      """)

  @Flag(inversion: .prefixedNo, help: "Also the topic 'log', and the bytes kept. Default: in a table on a terminal.")
  var all: Bool?

  @Flag(help: "Instead, the deleted topics that can still be restored.")
  var deleted = false

  @Option(help: "table: for people; json: one object per line.")
  var format = ListFormat.table

  @OptionGroup var connection: ConnectionOptions

  func showsAll(onTerminal: Bool) -> Bool { self.all ?? (onTerminal && self.format == .table) }

  func run() async throws {
    if self.deleted {
      return try await self.connection.withLeader { leader in
        let topics = try await leader { try await $0.deletedTopics(at: $1) }
        try self.format.print(topics.map(DeletedTopicView.init), DeletedTopicView.table(topics))
      }
    }
    let showsAll = self.showsAll(onTerminal: Terminal.isTerminal(STDOUT_FILENO))
    try await self.connection.withServers { servers in
      let topics = try await ProgLogClient.withClient(self.connection.configuration(servers)) { client in
        try await showsAll ? client.topicsWithUsage() : client.topics()
      }
      var cluster: [TopicSetting]?
      if self.format == .table, Terminal.isTerminal(STDOUT_FILENO),
        let plain = topics.first(where: {
          $0.retention == TopicRetention() && $0.cleanup.policy == .delete && !$0.followsQueues
        })
      {
        cluster = try? await self.connection.settings(of: plain.name, among: servers)
      }
      try self.format.print(topics.map(JSONTopic.init), Self.table(topics, withKept: showsAll, cluster: cluster))
    }
  }

  /// - Parameter cluster: the settings of a topic that has no retention of its own.
  static func table(_ topics: [TopicDescription], withKept: Bool = false, cluster: [TopicSetting]? = nil) -> String {
    let rows = topics.map { topic in
      [topic.name, "\(topic.partitions.count)", "\(topic.recordCount)"] + (withKept ? [sizeText(topic.keptBytes)] : [])
        + [
          sizeText(topic.appendedBytes(of: topic.partitions)),
          topic.retentionText(topic.cleanup.policy == .delete ? cluster : nil),
        ]
    }
    return TextTable.text(
      [["NAME", "PARTITIONS", "RECORDS"] + (withKept ? ["KEPT"] : []) + ["WRITTEN", "RETENTION"]] + rows)
  }
}

/// Shows one.
struct TopicsDescribeCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "describe", abstract: "Shows the settings and partitions of a topic.",
    discussion: """
      LATEST is the offset that the next record of the partition will get, and WRITTEN is the size of all records that \
      were ever appended to it.

      It says what removes the topic's records, and why the oldest one is kept. In a pipe, those lines go to standard error.

      On a terminal, it also lists the settings that have an effect or were set, by Kafka's names, and says whether each \
      value is the topic's, the cluster's or a default. --all and --format json list every setting, also for scripts.

      Examples:
        logctl topics describe orders
        logctl topics describe orders --all
        logctl topics describe orders --format json
      """)

  @Argument(help: ArgumentHelp("The topic.", valueName: "name"), completion: .topics)
  var name: String

  @Flag(name: .shortAndLong, help: "List every setting, also those that are only kept for Kafka's tools.")
  var all = false

  @Option(help: "table: for people; json: an object.")
  var format = ListFormat.table

  @OptionGroup var connection: ConnectionOptions

  func run() async throws {
    try await self.connection.withServers { servers in
      let topics = try await ProgLogClient.withClient(self.connection.configuration(servers)) { client in
        // Servers describe `log` only together with its usage.
        try await self.name == logTopic ? client.topicsWithUsage([self.name]) : client.topics([self.name])
      }
      var settings = try await self.settings(servers)
      // The caller may lack the right.
      let removal = try? await self.connection.leader(among: servers)({
        try await $0.removal(inTopic: self.name, at: $1)
      })
      settings = settings?.map { setting in
        var setting = setting
        if removal?.unusedSettings.contains(setting.name) == true { setting.hasEffect = false }
        return setting
      }
      // Scripts may count the lines of standard output.
      let isForPeople = Terminal.isTerminal(STDOUT_FILENO)
      for topic in topics {
        var object = JSONTopic(topic)
        object.settings = settings
        object.removal = removal
        let shown = settings?.filter { self.all || $0.hasEffect || $0.source == .topic }
        try self.format.print([object], Self.text(topic, settings: shown, removal: isForPeople ? removal : nil))
      }
      guard !isForPeople, self.format == .table, let removal else { return }
      Terminal.complain(removal.sentence)
      if let oldest = removal.oldest { Terminal.complain("the oldest record is at \(oldest.text)") }
    }
  }

  /// Seeing the settings is a right of its own, so only --all insists on them.
  private func settings(_ servers: ServerAccess) async throws -> [TopicSetting]? {
    let isTerminal = Terminal.isTerminal(STDOUT_FILENO)
    guard self.all || self.format == .json || isTerminal else { return nil }
    do { return try await self.connection.settings(of: self.name, among: servers) } catch  where !self.all {
      if isTerminal { Terminal.complain("the settings are left out: \(Failure.text(error))") }
      return nil
    }
  }

  /// - Parameter settings: nil: the form that scripts rely on.
  static func text(_ topic: TopicDescription, settings: [TopicSetting]? = nil, removal: TopicRemoval? = nil) -> String {
    var fields = [["name", topic.name], ["id", topic.id], ["retention", topic.retentionText(settings)]]
    if let removal { fields.append(["removal", removal.sentence]) }
    if let oldest = removal?.oldest { fields.append(["oldest", oldest.text]) }
    let times = [
      ("min compaction lag", topic.cleanup.minimumLag), ("max compaction lag", topic.cleanup.maximumLag),
      ("tombstone age", topic.cleanup.tombstoneAge),
    ]
    for case (let name, let time?) in times { fields.append([name, DurationText.text(time)]) }
    if let owner = topic.owner { fields.append(["owner", owner]) }
    if settings != nil, let mirror = topic.mirror { fields.append(["mirror", mirror]) }
    let partitions = topic.partitions.enumerated().map { number, partition in
      [
        "\(number)", "\(partition.offsets.lowerBound)", "\(partition.offsets.upperBound)",
        sizeText(topic.appendedBytes(of: [partition])),
      ]
    }
    return TextTable.text(fields) + "\n" + (settings.map { TopicSetting.table($0) + "\n" } ?? "")
      + TextTable.text([["PARTITION", "EARLIEST", "LATEST", "WRITTEN"]] + partitions)
  }
}

/// The topic that every cluster has.
let logTopic = "log"

private func sizeText(_ bytes: UInt64?) -> String { bytes.map { ProduceProgress.size(Int(clamping: $0)) } ?? "-" }

extension TopicDescription {
  /// nil for `log`, which has no such count.
  fileprivate func appendedBytes(of partitions: [Partition]) -> UInt64? {
    self.name == logTopic ? nil : partitions.reduce(0) { $0 + $1.appendedBytes }
  }

  fileprivate func retentionText(_ settings: [TopicSetting]?) -> String {
    switch self.cleanup.policy {
    case .delete: self.limitText(settings)
    case .compact: "compacted"
    case .compactAndDelete: "compacted, \(self.limitText(settings))"
    }
  }

  /// Leaves out the limits that have no effect.
  private func limitText(_ settings: [TopicSetting]?) -> String {
    if self.mirror != nil { return "as the mirror's source" }
    guard self.followsQueues else { return self.retention.text(settings) }
    guard !self.keepsFinishedJobsForever else { return "for ever" }
    let rule = self.config?[TopicConfig.Name.takesDeadLetters] == "true" ? "until redriven" : "until queues finish"
    return rule + (SettingsChange.Rules(self).finishedJobAge.map { ", at least \(DurationText.text($0))" } ?? "")
  }

  /// Those that can be read.
  var recordCount: UInt64 { self.partitions.reduce(0) { $0 + UInt64($1.offsets.count) } }
}

extension TopicRetention {
  /// For people.
  fileprivate func text(_ settings: [TopicSetting]?) -> String {
    // Kafka's clients set the largest number to ask for no limit.
    let size = self.bytes.map { $0 == Int64.max ? "any size" : "\(ByteCount.text($0)) per partition" }
    let parts = [self.age.map(DurationText.text), size]
    let text = parts.compactMap { $0 }.joined(separator: ", ")
    return text.isEmpty ? "as the cluster" + (settings.map { " (\(TopicSetting.retention(in: $0)))" } ?? "") : text
  }
}

struct JSONTopic: Encodable, Sendable {
  struct Partition: Encodable, Sendable {
    let partition: Int
    let earliest: UInt64
    let latest: UInt64
    let appendedBytes: UInt64?
    let keptBytes: UInt64?

    private enum CodingKeys: String, CodingKey {
      case partition
      case earliest
      case latest
      case appendedBytes = "appended_bytes"
      case keptBytes = "kept_bytes"
    }
  }

  let name: String
  let id: String
  let partitions: [Partition]
  let keptBytes: UInt64?
  let retentionMilliseconds: Int64?
  let retentionBytes: UInt64?
  let cleanup: String?
  let owner: String?
  let mirror: String?
  var settings: [TopicSetting]?
  var removal: TopicRemoval?

  private enum CodingKeys: String, CodingKey {
    case name
    case id
    case partitions
    case keptBytes = "kept_bytes"
    case retentionMilliseconds = "retention_milliseconds"
    case retentionBytes = "retention_bytes"
    case cleanup
    case owner
    case mirror
    case settings
    case removal
  }

  init(_ topic: TopicDescription) {
    self.name = topic.name
    self.id = topic.id
    self.partitions = topic.partitions.enumerated().map { number, partition in
      Partition(
        partition: number, earliest: partition.offsets.lowerBound, latest: partition.offsets.upperBound,
        appendedBytes: topic.appendedBytes(of: [partition]), keptBytes: partition.keptBytes)
    }
    self.keptBytes = topic.keptBytes
    self.retentionMilliseconds = topic.retention.age.map(\.wholeMilliseconds)
    self.cleanup = topic.cleanup.policy == .delete ? nil : topic.cleanup.policy.rawValue
    self.retentionBytes = topic.retention.bytes
    self.owner = topic.owner
    self.mirror = topic.mirror
  }
}
