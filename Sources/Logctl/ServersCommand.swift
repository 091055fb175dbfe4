import ArgumentParser
import ProgLogClient

/// Shows the cluster's members.
struct ServersCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "servers",
    abstract: "Shows the members of the cluster and which one is the leader.",
    discussion: """
      Examples:
        logctl servers
        logctl servers --addr log-0.example.com:8400 --format json
      """)

  @Option(help: "table: for people; json: one object per line.")
  var format = ListFormat.table

  @OptionGroup var connection: ConnectionOptions

  func run() async throws {
    try await self.connection.withClient { client in
      let servers = try await client.servers()
      try self.format.print(servers.map(JSONServer.init), Self.table(servers))
    }
  }

  static func table(_ servers: [ClusterServer]) -> String {
    TextTable.text(
      [["ID", "ADDRESS", "ROLE"]] + servers.map { [$0.id, $0.address, $0.isLeader ? "leader" : "follower"] })
  }
}

struct JSONServer: Encodable, Sendable {
  let id: String
  let address: String
  let leader: Bool

  init(_ server: ClusterServer) {
    self.id = server.id
    self.address = server.address
    self.leader = server.isLeader
  }
}
