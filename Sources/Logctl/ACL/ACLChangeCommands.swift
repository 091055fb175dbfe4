import ArgumentParser
import ProgLogAPI
import ProgLogClient

struct ACLListCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "list", abstract: "Lists the ACLs in the log.",
    discussion: """
      Each option narrows the list. With a resource, it has all ACLs that apply to it: by name, by prefix or by '*'. \
      The rules of the policy file apply too, and are not shown.

      Examples:
        logctl acl list
        logctl acl list --topic orders
        logctl acl list --user alice --format json
      """)

  @OptionGroup var selection: ACLOptions

  @Option(help: "table: for people; json: one object per line.")
  var format = ListFormat.table

  @OptionGroup var connection: ConnectionOptions

  func run() async throws {
    try await self.connection.withLeader { leader in
      let views = try await leader.acls(self.selection.messages(pattern: .match)).map(ACLView.init)
      try self.format.print(views, ACLView.table(views))
    }
  }
}

struct ACLAddCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "add", abstract: "Allows or denies a user operations on a resource.",
    discussion: """
      These are Kafka's ACLs, and gRPC and HTTP obey them too. A producer needs write on its topic. A consumer needs read on \
      its topic and on its group.

      Examples:
        logctl acl add --user alice --operation write --topic shop. --prefix
        logctl acl add --user alice --operation read --group billing
        logctl acl add --user '*' --operation all --topic shop.secrets --deny
      """)

  @OptionGroup var acl: ACLOptions
  @OptionGroup var connection: ConnectionOptions

  func validate() throws {
    guard self.acl.user != nil, !self.acl.operation.isEmpty, self.acl.hasResource else {
      throw ValidationError("give --user, --operation, and one of --topic, --group, --transactional-id and --cluster")
    }
  }

  func run() async throws {
    try await self.connection.withLeader { leader in
      let acls = self.acl.messages(pattern: .literal).map { message in
        var acl = message
        (acl.host, acl.permission) = (self.acl.host ?? "*", self.acl.deny ? .deny : .allow)
        return acl
      }
      try await leader { try await $0.createACLs(acls, at: $1) }
      try Terminal.say(ACLView.table(acls.map(ACLView.init)) + "\(count(acls)) in force")
    }
  }
}

struct ACLRemoveCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "remove", abstract: "Removes the ACLs that the options select.",
    discussion: """
      Each option narrows the selection, and a resource selects only ACLs with exactly that name. Denials are removed only \
      with --deny, and permissions only without it. Shows the ACLs and asks, unless you give --yes. Fails if there are none. \
      A removal also reaches connections that are open.

      Examples:
        logctl acl remove --user alice --operation write --topic shop. --prefix
        logctl acl remove --user alice --yes
      """)

  @OptionGroup var selection: ACLOptions

  @Flag(help: "Remove them without asking.")
  var yes = false

  @OptionGroup var connection: ConnectionOptions

  private struct NoMatch: Error, CustomStringConvertible {
    var description: String {
      "no ACL matches, so nothing was removed: see 'logctl acl list', and mind --prefix and --deny"
    }
  }

  func validate() throws {
    guard self.selection.user != nil || self.selection.hasResource else {
      throw ValidationError("give --user, or one of --topic, --group, --transactional-id and --cluster")
    }
  }

  func run() async throws {
    try await self.connection.withLeader { leader in
      let filters = self.selection.messages(pattern: .literal).map { message in
        var filter = message
        filter.permission = self.selection.deny ? .deny : .allow
        return filter
      }
      if !self.yes {
        let selected = try await leader.acls(filters)
        guard !selected.isEmpty else { throw NoMatch() }
        let confirmation = Confirmation()
        try confirmation.write(ACLView.table(selected.map(ACLView.init)))
        try await confirmation.ask(before: "remove these ACLs", word: "yes")
      }
      let removed = try await leader { try await $0.deleteACLs(filters, at: $1) }
      guard !removed.isEmpty else { throw NoMatch() }
      try Terminal.say(ACLView.table(removed.map(ACLView.init)) + "\(count(removed)) removed")
    }
  }
}

private func count(_ acls: [AdminClient.ACL]) -> String { acls.count == 1 ? "1 ACL is" : "\(acls.count) ACLs are" }

extension LeaderCall {
  /// - Parameter filters: no two select the same ACL.
  fileprivate func acls(_ filters: [AdminClient.ACL]) async throws -> [AdminClient.ACL] {
    var all: [AdminClient.ACL] = []
    for filter in filters { all += try await self { try await $0.acls(filter, at: $1) } }
    return all
  }
}
