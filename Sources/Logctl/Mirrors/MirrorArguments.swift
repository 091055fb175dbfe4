import ArgumentParser
import CommitLog
import KafkaClient
import Mirror
import ProgLogClient

/// What all commands of a mirror take.
struct MirrorArguments: ParsableArguments {
  @Argument(help: ArgumentHelp("The mirror: any name for the topics that move together.", valueName: "name"))
  var name: String

  @Option(
    help: ArgumentHelp(
      "Brokers of the source, separated by commas. Default: bootstrap.servers of --command-config, or those that the mirror was last run with.",
      valueName: "host:port"))
  var from: String?

  @Option(
    help: ArgumentHelp(
      "A client.properties with TLS and SASL for the source, as Kafka's tools or librdkafka take it.", valueName: "path"
    ))
  var commandConfig: String?

  @Option(
    help: ArgumentHelp(
      "A regular expression that matches the whole name of a topic. Default: the topics that the mirror has.",
      valueName: "pattern"),
    transform: Self.selection)
  var topics: NameSelection?

  @Option(
    help: ArgumentHelp("The same for the groups whose offsets are copied. Default: all.", valueName: "pattern"),
    transform: Self.selection)
  var groups: NameSelection?

  @OptionGroup var connection: ConnectionOptions

  @Sendable private static func selection(_ pattern: String) throws -> NameSelection {
    do { return try NameSelection(pattern: pattern) } catch { throw ValidationError(error.description) }
  }

  func validate() throws {
    if let problem = MirrorSource.problem(ofName: self.name) { throw ValidationError(problem) }
  }

  /// Runs `body`, and ends the process with one line and the failure's code when it fails.
  func withTarget(_ body: @Sendable (MirrorConnection, ServerAccess) async throws -> Void) async throws {
    try await self.connection.withServers { servers in
      try await ProgLogClient.withClient(self.connection.configuration(servers)) { client in
        try await body(MirrorConnection(client: client, name: self.name), servers)
      }
    }
  }

  func withLink(
    bytesPerSecond: Int? = nil, tellsIgnoredKeys: Bool = false,
    _ body: @Sendable (MirrorLink, MirrorConnection, ServerAccess) async throws -> Void
  ) async throws {
    try await self.withTarget { target, servers in
      let known = try await target.view(withOffsets: false).topics
      guard self.topics != nil || !known.isEmpty else {
        throw MirrorError(
          "there is no mirror \(self.name) here: begin one with 'logctl mirror run', --from and --topics")
      }
      let settings = try self.settings(remembering: (known.first { !$0.isPromoted } ?? known.first)?.source.address)
      if !settings.ignoredKeys.isEmpty, tellsIgnoredKeys {
        Console.complain("these properties have no effect here: \(settings.ignoredKeys.joined(separator: ", "))")
      }
      var options = MirrorOptions(
        name: self.name, address: settings.address, topics: self.topics ?? .names(Set(known.map(\.name))))
      (options.groups, options.bytesPerSecond) = (self.groups ?? .all, bytesPerSecond)
      options.note = { Console.complain($0) }
      let source = KafkaSource(settings: settings)
      do { try await body(MirrorLink(source: source, target: target, options: options), target, servers) } catch {
        await source.close()
        throw error
      }
      await source.close()
    }
  }

  private func settings(remembering address: String?) throws -> KafkaClientSettings {
    do { return try KafkaClientSettings(bootstrap: self.from, propertiesFile: self.commandConfig) } catch {
      guard self.from == nil, let address else { throw error }
      return try KafkaClientSettings(bootstrap: address, propertiesFile: self.commandConfig)
    }
  }
}
