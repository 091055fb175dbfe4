import ArgumentParser
import ProgLogClient

/// Adds a node.
struct ClusterAddCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "add",
    abstract: "Adds a node to the cluster, as a learner or, with --voter, as a voter.",
    discussion: """
      The node must be running; logctl asks it for its name, its incarnation and its address (--advertise-rpc-addr). \
      With NAME=, it must have that name. A learner receives the log but has no vote. With --voter, the command waits \
      until the node has nearly all of the log, and makes it a voter. A node that is already a member is left unchanged.

      Examples:
        logctl cluster add log-1.example.com:8400
        logctl cluster add log-1=log-1.example.com:8400 --voter --wait 3600
      """)

  @Argument(
    help: ArgumentHelp("The node's address.", valueName: "[name=]host:port"),
    transform: { argument in
      do {
        return try ClusterChange.Newcomer(argument: argument)
      } catch {
        throw ValidationError("\(error)")
      }
    })
  var node: ClusterChange.Newcomer

  @Flag(help: "Make it a voter once it has caught up, and wait for that.")
  var voter = false

  @OptionGroup var waiting: WaitOptions
  @OptionGroup var connection: ConnectionOptions

  func validate() throws {
    if self.waiting.wait != nil, !self.voter {
      throw ValidationError("--wait needs --voter: a learner is added at once")
    }
  }

  func run() async throws {
    try await self.connection.withChange { change in
      let (name, outcome) = try await change.add(self.node)
      guard self.voter else { return outcome }
      // True whatever becomes of the rest.
      try Terminal.say(outcome)
      return try await change.promote(name, wait: .seconds(self.waiting.wait ?? WaitOptions.defaultSeconds))
    }
  }
}

/// Makes a learner a voter.
struct ClusterPromoteCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "promote",
    abstract: "Makes a learner a voter.",
    discussion: """
      A learner that lacks much of the log is refused: as a voter, it could make every write wait. With --wait, the \
      command waits up to that long for it to catch up. A voter is left unchanged.

      Examples:
        logctl cluster promote log-1
        logctl cluster promote log-1 --wait 600
      """)

  @Argument(help: ArgumentHelp("The member.", valueName: "name"))
  var name: String

  @OptionGroup var waiting: WaitOptions
  @OptionGroup var connection: ConnectionOptions

  func run() async throws {
    try await self.connection.withChange { change in
      try await change.promote(self.name, wait: .seconds(self.waiting.wait ?? 0))
    }
  }
}

/// Makes a voter a learner.
struct ClusterDemoteCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "demote",
    abstract: "Makes a voter a learner, which receives the log but has no vote.",
    discussion: """
      Refused if too few of the remaining voters answer. A node with --start-join-addrs asks to become a voter again \
      when it restarts.

      Example:
        logctl cluster demote log-1
      """)

  @Argument(help: ArgumentHelp("The member.", valueName: "name"))
  var name: String

  @OptionGroup var connection: ConnectionOptions

  func run() async throws {
    try await self.connection.withChange { change in try await change.demote(self.name) }
  }
}

/// Removes a member.
struct ClusterRemoveCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "remove",
    abstract: "Removes a member.",
    discussion: """
      The member may be down. Refused if too few of the remaining voters answer, because nothing could be written \
      then; start those first. The leader can be removed too: another voter takes over.

      A removed node does not come back by itself. 'logctl cluster add' adds it again, and with an empty data \
      directory it joins as a new node.

      Example:
        logctl cluster remove log-1
      """)

  @Argument(help: ArgumentHelp("The member.", valueName: "name"))
  var name: String

  @OptionGroup var connection: ConnectionOptions

  func run() async throws {
    try await self.connection.withChange { change in try await change.remove(self.name) }
  }
}

/// Hands leadership over.
struct ClusterTransferCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "transfer",
    abstract: "Hands leadership to another voter.",
    discussion: """
      The new leader is the named voter, or the one with the most complete log. Writes wait during the transfer, for \
      one election timeout at most.

      Examples:
        logctl cluster transfer
        logctl cluster transfer log-1
      """)

  @Argument(help: ArgumentHelp("The voter to become the leader.", valueName: "name"))
  var name: String?

  @OptionGroup var connection: ConnectionOptions

  func run() async throws {
    try await self.connection.withChange { change in try await change.transferLeadership(to: self.name) }
  }
}
