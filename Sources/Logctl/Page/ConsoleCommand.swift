import ArgumentParser
import ProgLogClient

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
        logctl console --kube default/log --allow-changes
        logctl console --context production --port 8090
        logctl console --archive-url s3://backups/orders backups
      """)

  /// For an answer about the cluster: a page that waits longer shows what was.
  private static let statusTimeout = Duration.seconds(3)
  /// The flow-control window, which limits the bytes that a server sends on a stream that a search no longer needs.
  private static let windowBytes = 1 << 20

  @Argument(help: ArgumentHelp("The view to open, such as groups/billing. Default: the topics.", valueName: "view"))
  var view: String?

  @Option(help: ArgumentHelp("The page's port. Default: any free port.", valueName: "port"))
  var port: UInt16 = 0

  @Flag(help: "Let the page produce records, create topics and reset groups, as far as your permissions go.")
  var allowChanges = false

  @Option(
    help: ArgumentHelp(
      "Also list the backups in this archive, s3://BUCKET/FOLDER, as 'logctl backup list' does.", valueName: "url"))
  var archiveUrl: String?

  @OptionGroup var connection: ConnectionOptions

  func validate() throws {
    guard let view, view.wholeMatch(of: /(topics|groups|transactions|backups|cluster)([\/?][!-~]*)?/) == nil else {
      return
    }
    throw ValidationError(
      "'\(view)' is not a view: copy one from the page's Share button, or write topics, topics/NAME, groups, "
        + "groups/NAME, transactions, backups or cluster")
  }

  func run() async throws {
    try await self.connection.withServers { servers in
      var configuration = self.connection.configuration(servers)
      configuration.windowBytes = Self.windowBytes
      try await Interruption.stopping { [configuration] in
        try await ProgLogClient.withClient(self.connection.configuration(servers, maximumTimeout: Self.statusTimeout)) {
          statusClient in
          try await ProgLogClient.withClient(configuration) { client in
            // Who closed the output has the address, or wants none.
            try await self.server(servers, client: client, statusClient: statusClient).run { address in
              try? Console.say(address + (self.view.map { "#/\($0)" } ?? ""))
            }
          }
        }
      }
    }
  }

  /// - Parameter statusClient: gives up after ``statusTimeout``.
  private func server(_ servers: ServerAccess, client: ProgLogClient, statusClient: ProgLogClient) -> PageServer {
    let kubernetes = self.connection.kubernetes
    let leader = LeaderCall(
      seeds: servers.seeds, timeout: .seconds(self.connection.timeout), security: servers.security)
    return PageServer(
      port: Int(self.port), pageGuard: PageGuard(allowsChanges: self.allowChanges),
      cluster: ClusterMonitor(
        name: kubernetes.kube?.description ?? self.connection.context ?? servers.seeds[0].description,
        allowsChanges: self.allowChanges, servers: servers, client: statusClient,
        readPlan: kubernetes.kube == nil ? nil : kubernetes.readPlan),
      topics: TopicsSource(client: client, security: servers.security), groups: GroupsSource(client: client),
      backups: BackupsSource(url: self.archiveUrl),
      search: RecordSearch {
        try await client.fetch(topic: $0, partition: $1, offsets: $2, bytes: RecordSearch.fetchBytes)
      },
      changes: PageChanges(client: client, leader: leader))
  }
}
