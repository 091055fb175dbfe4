package import ProgLogClient
package import Schemas

/// One run of the console: its settings, and its connections to the cluster.
package struct ConsoleSession: Sendable {
  /// For an answer about the cluster: a page that waits longer shows what was.
  private static let statusTimeout = Duration.seconds(3)
  /// The flow-control window, which limits the bytes that a server sends on a stream that a search no longer needs.
  private static let windowBytes = 1 << 20

  /// 0: any free one.
  package var port: UInt16 = 0
  package var allowsChanges = false
  package var archiveURL: String?
  /// `nil`: the cluster's own.
  package var registry: SchemaRegistry?
  /// These take the place of the registry, in every topic.
  package var keyDecoder: PayloadDecoder?
  package var valueDecoder: PayloadDecoder?
  /// Reads the operator's next steps.
  package var readPlan: (@Sendable () async throws -> [String])?

  let name: String
  let configuration: ClientConfiguration
  let host: any ConsoleHost

  /// - Parameter name: the cluster's name, as the caller gave it.
  package init(name: String, configuration: ClientConfiguration, host: any ConsoleHost) {
    self.name = name
    self.configuration = configuration
    self.host = host
  }

  var codecs: RecordCodecs {
    RecordCodecs(registry: self.registry, keyDecoder: self.keyDecoder, valueDecoder: self.valueDecoder)
  }

  /// Serves the page until the task is cancelled.
  ///
  /// - Parameter onListening: told the page's address.
  package func run(onListening: @escaping @Sendable (String) -> Void) async throws {
    var forRecords = self.configuration
    forRecords.windowBytes = Self.windowBytes
    var forStatus = self.configuration
    forStatus.timeout = min(forStatus.timeout, Self.statusTimeout)
    forStatus.attemptTimeout = min(forStatus.attemptTimeout, forStatus.timeout)
    // It asks the members in turn, and only an address that has answered can later show that the cluster was replaced.
    forStatus.refreshInterval = Self.statusTimeout
    try await ProgLogClient.withClient(forStatus) { [forRecords] statusClient in
      try await ProgLogClient.withClient(forRecords) { client in
        let cluster = ClusterRegistry { try await client.callRegistry(method: $0, target: $1, body: $2) }
        var session = self
        session.registry = self.registry ?? SchemaRegistry(cluster, timeout: forRecords.timeout, isImplied: true)
        try await session.server(client: client, statusClient: statusClient).run(onListening: onListening)
      }
    }
  }

  /// - Parameter statusClient: gives up after ``statusTimeout``.
  private func server(client: ProgLogClient, statusClient: ProgLogClient) -> PageServer {
    let security = self.configuration.security
    let leader = LeaderCall(
      seeds: self.configuration.seeds, timeout: self.configuration.timeout, security: security,
      pin: self.configuration.pin)
    let topics = TopicsSource(client: client, leader: leader)
    let fetch: RecordSearch.Fetch = {
      try await client.fetch(topic: $0, partition: $1, offsets: $2, bytes: RecordSearch.fetchBytes)
    }
    return PageServer(
      port: Int(self.port), host: self.host, pageGuard: PageGuard(allowsChanges: self.allowsChanges),
      cluster: ClusterMonitor(session: self, client: statusClient),
      topics: topics, groups: GroupsSource(client: client, host: self.host),
      queues: QueuesSource(client: client, leader: leader),
      backups: BackupsSource(url: self.archiveURL, host: self.host),
      access: AccessSource(leader: leader, host: self.host),
      mirrors: MirrorsSource(leader: leader, topics: topics, host: self.host),
      schemas: SchemasSource(codecs: self.codecs),
      search: RecordSearch(fetch: fetch, codecs: self.codecs),
      export: RecordExport(fetch: fetch, codecs: self.codecs, jsonLine: self.host.jsonLine),
      changes: PageChanges(client: client, leader: leader, host: self.host, codecs: self.codecs))
  }
}
