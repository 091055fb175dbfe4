import ArgumentParser
import FoundationEssentials
import ProgLogAPI
import ProgLogClient

/// Creates one.
struct TopicsCreateCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "create", abstract: "Creates a topic.",
    discussion: """
      Choose the number of partitions with care: they can be added later, but then new records of a key may go to \
      another partition than its earlier ones. Partitions cannot be removed.

      A topic that already exists with the same partitions and settings is left unchanged.

      Examples:
        logctl topics create orders
        logctl topics create orders --partitions 6 --retention-age 7d
        logctl topics create prices --cleanup compact
        logctl topics create clicks -p 6 --config max.message.bytes=65536
      """)

  @Argument(
    help: ArgumentHelp(
      "The new topic: up to 249 letters, digits, dots, underscores and dashes.", valueName: "name"))
  var name: String

  @Option(name: .shortAndLong, help: ArgumentHelp("How many partitions it has.", valueName: "count"))
  var partitions: UInt32 = 1

  @OptionGroup var settings: SettingOptions
  @OptionGroup var connection: ConnectionOptions

  func validate() throws {
    guard self.partitions > 0 else { throw ValidationError("--partitions must be more than 0") }
  }

  func run() async throws {
    try await self.connection.withLeader { leader in
      if !self.settings.kept.isEmpty,
        let present = try? await leader({ try await $0.topics([self.name], at: $1) }).first,
        let other = self.settings.kept.first(where: { present.config?[$0.name] != $0.value })
      {
        throw CommandFailure(
          "topic \(self.name) exists with another \(other.name): change it with 'logctl topics alter'")
      }
      let (retention, cleanup) = self.settings.over(TopicRetention(), TopicCleanup())
      let topic = try await leader { client, seed in
        try await client.createTopic(
          self.name, partitions: Int(self.partitions), retention: retention, cleanup: cleanup, at: seed)
      }
      do { try await self.settings.applyKept(to: topic, by: leader) } catch {
        Terminal.complain(
          "topic \(topic.name) is created, but lacks settings: add them with 'logctl topics alter --config'")
        throw error
      }
      try Terminal.say(topic.sentence)
      SettingsChange.unusedSettings(of: topic).forEach(Terminal.complain)
    }
  }
}

/// Changes one.
struct TopicsAlterCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "alter", abstract: "Adds partitions to a topic, or changes its settings.",
    discussion: """
      Records stay in their partition. After partitions were added, new records of a key may go to another partition \
      than its earlier ones, so the order of that key's records is lost at that point.

      If the new settings delete records that the present ones keep, it says how many. It then asks you to type the \
      topic's name, unless you give --yes.

      Examples:
        logctl topics alter orders --partitions 12
        logctl topics alter orders --retention-age 7d --retention-bytes 10GiB
        logctl topics alter orders --retention-age cluster
        logctl topics alter orders --config max.message.bytes=65536
        logctl topics alter orders --config max.message.bytes=default
      """)

  @Argument(help: ArgumentHelp("The topic.", valueName: "name"), completion: .topics)
  var name: String

  @Option(
    name: .shortAndLong, help: ArgumentHelp("How many partitions it is to have; more than now.", valueName: "count"),
    transform: UInt32.init(unsigned:))
  var partitions: UInt32?

  @Flag(help: "Do not ask, even if records will be deleted.")
  var yes = false

  @OptionGroup var settings: SettingOptions
  @OptionGroup var connection: ConnectionOptions

  func validate() throws {
    guard self.partitions != 0 else { throw ValidationError("--partitions must be more than 0") }
    if self.partitions == nil, !self.settings.changesFields, self.settings.kept.isEmpty {
      throw ValidationError(
        "say what to change: --partitions, --cleanup, --retention-age or --retention-bytes, or any setting with --config"
      )
    }
  }

  func run() async throws {
    try await self.connection.withServers { servers in
      let leader = self.connection.leader(among: servers)
      var sendsFieldsFirst = false
      if let topic = try await leader({ try await $0.topics([self.name], at: $1) }).first {
        let change = SettingsChange(of: topic, by: self.settings)
        try await Self.confirm(
          await change.preview(by: leader, self.connection.configuration(servers)), of: topic.name,
          by: self.yes ? nil : Confirmation())
        // The change takes two calls. Between them, the old limits must not apply to unfinished jobs, nor the old age
        // to finished ones, because -1 would then keep them.
        sendsFieldsFirst =
          change.old.followsQueues
          ? !change.new.followsQueues : change.new.followsQueues && change.new.ignoresUnlimitedAge
        if !sendsFieldsFirst { try await self.settings.applyKept(to: topic, by: leader) }
      }
      var topic = try await leader { client, seed in
        // The request replaces all settings, and they may have changed while the question was open.
        let present = try await client.topics([self.name], at: seed).first
        if let present, self.partitions == nil, !self.settings.changesFields { return present }
        let wanted = self.settings.changesFields ? present.map { self.settings.over($0.retention, $0.cleanup) } : nil
        return try await client.alterTopic(
          self.name, partitions: self.partitions.map { Int($0) },
          retention: wanted?.retention,
          cleanup: wanted?.cleanup, from: present, at: seed)
      }
      if sendsFieldsFirst {
        try await self.settings.applyKept(to: topic, by: leader)
        topic = try await leader { try await $0.topics([self.name], at: $1) }.first ?? topic
      }
      try Terminal.say(topic.sentence)
      SettingsChange.unusedSettings(of: topic).forEach(Terminal.complain)
      if let warning = topic.warningOfUnlimitedAge { Terminal.complain(warning) }
      if let owner = topic.owner { Terminal.complain("\(owner) manages this topic and may undo the change") }
    }
  }

  /// Says what will go, and asks.
  ///
  /// - Parameter confirmation: nil: it does not ask.
  static func confirm(_ losses: [String], of name: String, by confirmation: Confirmation?) async throws {
    losses.forEach(Terminal.complain)
    guard !losses.isEmpty, let confirmation else { return }
    try await confirmation.ask(before: "change topic \(name)", word: name)
  }
}

/// Deletes one.
struct TopicsDeleteCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "delete", abstract: "Deletes a topic with all its records.",
    discussion: """
      Asks you to type the topic's name, unless you give --yes. 'logctl topics undelete' \
      brings it back for a day, and it keeps its disk space that long unless you give --purge.

      Examples:
        logctl topics delete orders
        logctl topics delete orders --purge --yes
      """)

  @Argument(help: ArgumentHelp("The topic.", valueName: "name"), completion: .topics)
  var name: String

  @Flag(help: "Delete it without asking.")
  var yes = false

  @Flag(
    help: "Delete it so that it cannot be restored; also one that is deleted already.")
  var purge = false

  @Option(help: ArgumentHelp("With --purge: only the topic with this ID.", valueName: "id"))
  var id: String?

  @OptionGroup var connection: ConnectionOptions

  func validate() throws {
    if self.id != nil, !self.purge { throw ValidationError("--id is for --purge") }
  }

  func run() async throws {
    try await self.connection.withLeader { leader in
      if self.purge { return try await self.purge(by: leader) }
      guard let topic = try await leader({ try await $0.topics([self.name], at: $1) }).first else { return }
      if !self.yes {
        try await Confirmation().ask(before: "delete \(Self.loss(of: topic))", word: topic.name)
      }
      // Not one that was created under this name in the meantime.
      let window = try await leader { try await $0.deleteTopic(topic.name, id: topic.id, at: $1) }
      try Terminal.say("topic \(topic.name) is deleted")
      guard window > .zero else { return }
      Terminal.complain(
        "'logctl topics undelete \(topic.name)' restores it for up to \(DurationText.roughly(window)), "
          + "unless the cluster must otherwise refuse records or new topics"
      )
    }
  }

  /// Takes the one topic that has the name, deleted or not. It cannot be undone, so it does not choose among several.
  private func purge(by leader: LeaderCall) async throws {
    let deleted = try await leader { try await $0.deletedTopics(at: $1) }.filter { $0.name == self.name }
    let live = try await leader { try await $0.topics(at: $1) }.filter { $0.name == self.name }
    let found =
      (live.map { (id: $0.id, loss: Self.loss(of: $0)) } + deleted.map { ($0.id, "the deleted topic \($0.name)") })
      .filter { self.id ?? $0.id == $0.id }
    guard let topic = found.first else { throw TopicChoiceError.missing(self.name) }
    guard found.count == 1 else {
      throw TopicChoiceError.several(self.name, live: live.first?.id, deleted: deleted.map(\.id))
    }
    if !self.yes { try await Confirmation().ask(before: "purge \(topic.loss)", word: self.name) }
    try await leader { try await $0.purgeTopic(self.name, id: topic.id, at: $1) }
    try Terminal.say("topic \(self.name) is purged")
  }

  /// A description of the data that deleting the topic would lose.
  static func loss(of topic: TopicDescription) -> String {
    "topic \(topic.name) with \(topic.partitionText) and "
      + (topic.recordCount == 1 ? "1 record" : "\(topic.recordCount) records")
  }
}

extension TopicDescription {
  fileprivate var partitionText: String {
    self.partitions.count == 1 ? "1 partition" : "\(self.partitions.count) partitions"
  }

  /// A sentence that describes the topic after a change.
  var sentence: String { "topic \(self.name) has \(self.partitionText)" }
}

extension ConnectionOptions {
  /// Runs `body` with the calls that only the leader answers.
  func withLeader(_ body: (LeaderCall) async throws -> Void) async throws {
    try await self.withServers { servers in try await body(self.leader(among: servers)) }
  }

  func leader(among servers: ServerAccess) -> LeaderCall {
    LeaderCall(seeds: servers.seeds, timeout: .seconds(self.timeout), security: servers.security)
  }
}
