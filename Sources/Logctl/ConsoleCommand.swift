import ArgumentParser
import ProgLogAPI
import ProgLogClient
import Schemas
import WebConsole

/// Shows the cluster in a browser.
struct ConsoleCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "console",
    abstract: "Shows topics, records, groups and the cluster in a browser.",
    discussion: """
      Prints the address of a page that is only available on this machine. logctl queries the servers with your \
      certificate and your permissions, so the browser needs none, and the servers open no new port. A secret in the \
      address keeps other users of this machine out, so do not share it: the page's Share button gives a command that \
      opens the same view with the other person's permissions. Ctrl-C ends the command.

      Examples:
        logctl console
        logctl console 'topics/orders?key=customer-7'
        logctl console --registry http://localhost:8081 'topics/orders?text=id=7'
        logctl console --kube default/log --allow-changes
        logctl console --context production --port 8090
        logctl console --archive-url s3://backups/orders backups
      """)

  @Argument(help: ArgumentHelp("The view to open, such as groups/billing. Default: the topics.", valueName: "view"))
  var view: String?

  @Option(help: ArgumentHelp("The page's port. Default: any free port.", valueName: "port"))
  var port: UInt16 = 0

  @Flag(
    help:
      "Let the page produce records, create and restore topics, reset groups and manage queues, as far as your permissions go."
  )
  var allowChanges = false

  @Option(
    help: ArgumentHelp(
      "Also list the backups in this archive, s3://BUCKET/FOLDER, as 'logctl backup list' does.", valueName: "url"))
  var archiveUrl: String?

  @OptionGroup var schemas: SchemaOptions
  @OptionGroup var connection: ConnectionOptions

  func validate() throws {
    try self.schemas.validate(topic: logTopic, format: .json)
    guard let view,
      view.wholeMatch(
        of: /(topics|groups|queues|schemas|transactions|access|mirrors|deleted|backups|cluster)([\/?][!-~]*)?/)
        == nil
    else {
      return
    }
    throw ValidationError(
      "'\(view)' is not a view: copy one from the page's Share button, or write topics, topics/NAME, groups, "
        + "groups/NAME, queues, schemas, transactions, access, mirrors, deleted, backups or cluster")
  }

  func run() async throws {
    try await self.connection.withServers { servers in
      let kubernetes = self.connection.kubernetes
      let log = kubernetes.kube?.description ?? ConnectionOptions.administered?.name
      var session = ConsoleSession(
        name: log ?? self.connection.context ?? servers.seeds[0].description,
        configuration: self.connection.configuration(servers),
        host: CommandLineHost(configuration: self.connection.configuration(servers)))
      session.port = self.port
      session.allowsChanges = self.allowChanges
      session.archiveURL = self.archiveUrl
      session.readPlan = kubernetes.kube == nil ? nil : kubernetes.readPlan
      session.registry = try self.schemas.registry.settings(for: self.connection).map { try SchemaRegistry($0) }
      session.keyDecoder = try self.decoder(of: .key)
      session.valueDecoder = try self.decoder(of: .value)
      try await Interruption.stopping { [session] in
        // Who closed the output has the address, or wants none.
        try await session.run { address in try? Terminal.say(address + (self.view.map { "#/\($0)" } ?? "")) }
      }
    }
  }

  /// nil: the options leave it to the page.
  private func decoder(of part: RecordPart) throws -> PayloadDecoder? {
    switch self.schemas[part].encoding {
    case .bytes: .plain
    case .int32: .int32
    case .int64: .int64
    case .registry, nil: try self.schemas.schema(of: part).map(PayloadDecoder.schema)
    }
  }
}

/// Lends the page what the other commands use.
private struct CommandLineHost: ConsoleHost {
  let configuration: ClientConfiguration

  func text(of error: any Error) -> String { Failure.text(error) }

  func environmentVariable(_ name: String) -> String? { Environment.process.value(name) }

  func survey(seeds: [NodeAddress], client: AdminClient) async throws -> Survey {
    let answers = try await ClusterSurvey(client: client).answers(seeds: seeds)
    return (answers.map(\.report), answers.contains { $0.known != nil } ? ClusterView(answers).json : nil)
  }

  func retention(age: String?, bytes: String?) throws -> TopicRetention {
    try TopicRetention(age: age.map(DurationText.duration(argument:)), bytes: bytes.map(ByteCount.bytes(argument:)))
  }

  func unusedSettings(of topic: TopicDescription) -> [String] { SettingsChange.unusedSettings(of: topic) }

  func losses(of topic: TopicDescription, options: [String], by leader: LeaderCall) async throws -> [String] {
    let settings: SettingOptions
    do { settings = try SettingOptions.parse(options) } catch {
      throw ValidationError(SettingOptions.message(for: error))
    }
    return await SettingsChange(of: topic, by: settings).preview(by: leader, self.configuration)
  }

  func view(of acl: AdminClient.ACL) -> any Encodable & Sendable { ACLView(acl) }

  func silence(ofCopier mirror: Proglog_Admin_V1_DescribeMirrorResponse) -> [String] {
    MirrorStatusCommand.silence(mirror) ?? []
  }

  func jsonLine(of record: ConsumedRecord, key: DecodeResult, value: DecodeResult) -> String {
    String(
      decoding: DecodedRecord(parts: [.key: key, .value: value]).jsonLine(of: JSONTopicRecord(record)),
      as: UTF8.self)
  }
}
