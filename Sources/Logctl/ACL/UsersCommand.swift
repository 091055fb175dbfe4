import ArgumentParser
import LogFormat
import ProgLogAPI
import ProgLogClient
import ReplicatedState

/// Shows and changes the users in the log.
struct UsersCommand: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "users", abstract: "Lists, sets and deletes the users that log in to Kafka's port with a password.",
    discussion: """
      These users are stored in the log. Those of --kafka-users-file are not shown or changed. \
      A new user may do nothing until an ACL (logctl acl add) or a line of the policy file allows it.

      Examples:
        logctl users set alice
        logctl users list
        logctl users delete alice
      """,
    subcommands: [UsersListCommand.self, UsersSetCommand.self, UsersDeleteCommand.self])
}

struct UsersListCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "list", abstract: "Lists the users and their mechanisms.",
    discussion: """
      Example:
        logctl users list --format json
      """)

  @Option(help: "table: for people; json: one object per line.")
  var format = ListFormat.table

  @OptionGroup var connection: ConnectionOptions

  func run() async throws {
    try await self.connection.withLeader { leader in
      let rows = try await leader { try await $0.users(at: $1) }.flatMap { user in
        user.credentials.map { Row(user: user.name, mechanism: $0.mechanism.name, iterations: $0.iterations) }
      }
      let cells = rows.map { [$0.user, $0.mechanism, "\($0.iterations)"] }
      try self.format.print(rows, TextTable.text([["USER", "MECHANISM", "ITERATIONS"]] + cells))
    }
  }

  private struct Row: Encodable {
    let user: String
    let mechanism: String
    let iterations: UInt32
  }
}

struct UsersSetCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "set", abstract: "Creates a user, or replaces its password.",
    discussion: """
      Asks for the password, or reads it from standard input or --password-file. Only keys that are derived from it leave \
      this machine. The user can then log in by SCRAM-SHA-256, SCRAM-SHA-512 and PLAIN. Connections that logged in with an \
      earlier password stay open, as in Kafka, unless you give --disconnect.

      Examples:
        logctl users set alice
        logctl users set alice --password-file /run/secrets/alice
        logctl users set alice --disconnect     # the old password has leaked
      """)

  @Argument(help: ArgumentHelp("The user. ACLs call it User:NAME.", valueName: "name"))
  var name: String

  @Option(help: ArgumentHelp("A file whose only line is the password.", valueName: "path"))
  var passwordFile: String?

  @Option(help: ArgumentHelp("Rounds of the key derivation, which each login repeats.", valueName: "count"))
  var iterations = ScramCredential.iterations.lowerBound

  @Flag(
    help:
      "Close the connections of an existing user, by deleting it before its password is set. Its ACLs and quotas stay.")
  var disconnect = false

  @OptionGroup var connection: ConnectionOptions

  func validate() throws {
    let range = ScramCredential.iterations
    guard range.contains(self.iterations) else {
      throw ValidationError("--iterations must be \(range.lowerBound) to \(range.upperBound), not \(self.iterations)")
    }
  }

  func run() async throws {
    try await self.connection.withLeader { leader in
      let password = try await PasswordInput.read(from: self.passwordFile)
      let credentials = try [.sha256, .sha512].map {
        try Proglog_Admin_V1_ScramCredential(password: password, $0, iterations: self.iterations)
      }
      if self.disconnect {
        try await leader { try await $0.deleteUser(self.name, at: $1) }
        try Terminal.say("user \(self.name) is deleted, and its connections are being closed")
      }
      try await leader { try await $0.setUser(self.name, credentials: credentials, at: $1) }
      try Terminal.say("the password of user \(self.name) is set")
    }
  }
}

struct UsersDeleteCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "delete", abstract: "Deletes a user, and closes its connections.",
    discussion: """
      Its ACLs stay, and apply to the next user or certificate of that name: see 'logctl acl remove --user NAME'. Asks you \
      to type the user's name, unless you give --yes.

      Example:
        logctl users delete alice --yes
      """)

  @Argument(help: ArgumentHelp("The user.", valueName: "name"))
  var name: String

  @Flag(help: "Delete it without asking.")
  var yes = false

  @OptionGroup var connection: ConnectionOptions

  func run() async throws {
    try await self.connection.withLeader { leader in
      if !self.yes { try await Confirmation().ask(before: "delete user \(self.name)", word: self.name) }
      try await leader { try await $0.deleteUser(self.name, at: $1) }
      try Terminal.say("user \(self.name) is deleted")
    }
  }
}

extension Proglog_Admin_V1_ScramCredential.Mechanism {
  fileprivate var name: String {
    Int8(exactly: self.rawValue).flatMap(ScramMechanism.init)?.description ?? "mechanism \(self.rawValue)"
  }
}
