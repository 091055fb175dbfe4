import ArgumentParser
import ProgLogClient

/// Shows and chooses clusters that have a name.
struct ContextCommand: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "context",
    abstract: "Adds, shows and selects the clusters in the configuration file.",
    discussion: """
      A context names the addresses, TLS files and schema registry of one cluster. Contexts are stored in \
      ~/.config/proglog/config.yaml, or in the file that $\(ContextFile.pathVariable) names:

        current-context: production
        contexts:
          production:
            addrs: [log-0.example.com:8400, log-1.example.com:8400]
            tls:
              ca-file: /home/ada/.config/proglog/ca.pem
              cert-file: /home/ada/.config/proglog/ada.pem
              key-file: /home/ada/.config/proglog/ada-key.pem
              server-name: log.example.com
            registry:
              url: https://registry.example.com
              user: ada
              password-file: /home/ada/.config/proglog/password

      Examples:
        logctl context create laptop --addr 127.0.0.1:8400
        logctl context list
        logctl context use production
        logctl context show
        logctl servers --context production
      """,
    subcommands: [ContextCreateCommand.self, ContextListCommand.self, ContextUseCommand.self, ContextShowCommand.self])
}

/// Lists them.
struct ContextListCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "list", abstract: "Lists the contexts; a star marks the current one.",
    discussion: """
      Examples:
        logctl context list
        logctl context list --format json | jq -r .name
      """)

  @Option(help: "table: for people; json: one object per line.")
  var format = ListFormat.table

  func run() async throws {
    try await Failure.ending {
      let file = try ContextFile(environment: .process)
      try self.format.print(file.contexts.map { JSONContext($0, in: file) }, Self.table(file))
    }
  }

  static func table(_ file: ContextFile) -> String {
    TextTable.text(
      [[" ", "NAME", "ADDRS", "TLS"]]
        + file.contexts.map { context in
          [
            context.name == file.currentName ? "*" : "", context.name, context.addrs.joined(separator: ","),
            context.tls == nil ? "no" : "yes",
          ]
        })
  }
}

/// Chooses one.
struct ContextUseCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "use", abstract: "Makes a context the current one.",
    discussion: """
      Changes only the line current-context of the configuration file.

      Example:
        logctl context use production
      """)

  @Argument(help: ArgumentHelp("The context.", valueName: "name"), completion: .contexts)
  var name: String

  func run() async throws {
    try await Failure.ending {
      let file = try ContextFile(environment: .process)
      try file.use(self.name)
      try Terminal.say("the current context is \(self.name)")
    }
  }
}

/// Shows one.
struct ContextShowCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "show", abstract: "Shows a context, or the current one.",
    discussion: """
      Examples:
        logctl context show
        logctl context show production
      """)

  @Argument(help: ArgumentHelp("The context.", valueName: "name"), completion: .contexts)
  var name: String?

  @Option(help: "table: for people; json: an object.")
  var format = ListFormat.table

  func run() async throws {
    try await Failure.ending {
      let file = try ContextFile(environment: .process)
      guard let context = try self.name.map({ try file.context($0) }) ?? file.current else {
        throw ContextError(
          description: "\(file.path) has no current context: select one with 'logctl context use NAME'")
      }
      try self.format.print([JSONContext(context, in: file)], Self.text(context))
    }
  }

  static func text(_ context: ContextFile.Context) -> String {
    let fields: [(String, String?)] = [
      ("name", context.name), ("addrs", context.addrs.joined(separator: ",")),
      ("tls", context.tls == nil ? "no" : "yes"), ("ca-file", context.tls?.ca?.shown),
      ("cert-file", context.tls?.cert?.shown), ("key-file", context.tls?.key?.shown),
      ("server-name", context.tls?.serverName), ("token-file", context.tls?.tokenFile),
    ]
    return TextTable.text(
      fields.compactMap { name, value in value.map { [name, $0] } }
        + context.registry.pairs.map { ["registry-\($0)", $1] })
  }
}

private struct JSONContext: Encodable {
  let name: String
  let current: Bool
  let addrs: [String]
  let tls: Bool
  /// Files only: PEM text in the configuration file is not printed.
  let caFile: String?
  let certFile: String?
  let keyFile: String?
  let serverName: String?
  let tokenFile: String?
  let registry: [String: String]?

  private enum CodingKeys: String, CodingKey {
    case name, current, addrs, tls, registry
    case caFile = "ca_file"
    case certFile = "cert_file"
    case keyFile = "key_file"
    case serverName = "server_name"
    case tokenFile = "token_file"
  }

  init(_ context: ContextFile.Context, in file: ContextFile) {
    (self.name, self.addrs, self.tls) = (context.name, context.addrs, context.tls != nil)
    let registry = context.registry.pairs.map { ($0.replacing("-", with: "_"), $1) }
    self.registry = registry.isEmpty ? nil : Dictionary(uniqueKeysWithValues: registry)
    self.current = context.name == file.currentName
    (self.caFile, self.certFile, self.keyFile) = (
      context.tls?.ca?.file, context.tls?.cert?.file, context.tls?.key?.file
    )
    (self.serverName, self.tokenFile) = (context.tls?.serverName, context.tls?.tokenFile)
  }
}

extension PEMPlace {
  /// A key is not for a terminal.
  fileprivate var shown: String { self.file ?? "(in the configuration file)" }
}
