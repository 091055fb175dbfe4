import ArgumentParser
import Glibc
import ProgLogClient

/// The options of every command that talks to a server.
struct ConnectionOptions: ParsableArguments {
  /// For a first server to be found: who typed a wrong address is to know at once.
  private static let discoveryTimeout = Duration.seconds(1)

  /// The log for which `kubectl proglog logctl` runs the command.
  @TaskLocal static var administered: ContextFile.Context?

  @Option(
    help: ArgumentHelp(
      """
      Nodes of the cluster, separated by commas; one is enough. Default: the context's, $\(ServerAccess.addressVariable), \
      or \(ServerAccess.defaultAddress).
      """, valueName: "host:port"))
  var addr: String?

  @Option(help: ArgumentHelp("How long to wait for an answer.", valueName: "seconds"))
  var timeout: Double = 10

  @Option(
    help: ArgumentHelp(
      "A context of the configuration file (logctl context). Default: $\(ServerAccess.contextVariable), or the current one.",
      valueName: "name"), completion: .contexts)
  var context: String?

  @Option(
    help: ArgumentHelp(
      """
      Append a trace of this command to this file, as lines of OTLP JSON. To send it to a collector, set OpenTelemetry's \
      variables, such as OTEL_EXPORTER_OTLP_ENDPOINT.
      """, valueName: "path"))
  var tracesFile: String?

  @OptionGroup(title: "TLS Options") var tls: TLSOptions
  @OptionGroup(title: "Kubernetes Options") var kubernetes: KubernetesOptions

  func validate() throws {
    do {
      _ = try ServerAccess.seeds(self.addr.map { ServerAccess.split($0) } ?? [])
    } catch {
      throw ValidationError("--addr: \(error)")
    }
    guard self.kubernetes.kube == nil || self.context == nil else {
      throw ValidationError("--kube and --context both select a log: give only one")
    }
    try Self.check(self.timeout, of: "--timeout")
  }

  static func check(_ timeout: Double, of option: String) throws {
    // A day: more is a mistake, and infinity cannot be a duration.
    guard timeout > 0, timeout <= 86_400 else {
      throw ValidationError("\(option) must be more than 0 and at most 86400 seconds, not \(timeout)")
    }
  }

  /// Runs `body` with a client, and ends the process with one line and the failure's code when it fails.
  func withClient(_ body: @Sendable (ProgLogClient) async throws -> Void) async throws {
    try await self.withServers { servers in try await ProgLogClient.withClient(self.configuration(servers), body) }
  }

  func configuration(_ servers: ServerAccess) -> ClientConfiguration {
    var configuration = ClientConfiguration(seeds: servers.seeds)
    configuration.security = servers.security
    configuration.timeout = .seconds(self.timeout)
    configuration.attemptTimeout = min(configuration.attemptTimeout, configuration.timeout)
    configuration.discoveryTimeout = min(Self.discoveryTimeout, configuration.timeout)
    return configuration
  }

  /// Runs `body` with the servers, and ends the process with one line and the failure's code when it fails. All clients
  /// that `body` makes stay with the cluster that the first of them reaches.
  func withServers(
    ifDenied remedy: String = Failure.remedyForDenial, _ body: (ServerAccess) async throws -> Void
  ) async throws {
    try await Failure.ending(ifDenied: remedy) {
      let servers = try await self.servers()
      try await ClusterPin.$current.withValue(ClusterPin()) {
        try await CommandTrace.following(file: self.tracesFile) { try await body(servers) }
      }
    }
  }

  func servers() async throws -> ServerAccess {
    let published = try await self.kubernetes.context() ?? Self.administered
    return try ServerAccess(
      addr: self.addr, context: self.context, published: published, tls: self.tls.fields,
      environment: .process, contexts: ContextFile(environment: .process))
  }
}

/// The files of TLS as options.
struct TLSOptions: ParsableArguments {
  @Option(
    help: ArgumentHelp(
      "Certificates of the trusted authorities, PEM. Each TLS option turns TLS on.", valueName: "path"))
  var tlsCaFile: String?

  @Option(help: ArgumentHelp("This client's certificate, PEM.", valueName: "path"))
  var tlsCertFile: String?

  @Option(help: ArgumentHelp("Its private key, PEM.", valueName: "path"))
  var tlsKeyFile: String?

  @Option(
    help: ArgumentHelp(
      "The name that the servers' certificates must have, if not the host in the address.", valueName: "name"))
  var tlsServerName: String?

  @Option(
    help: ArgumentHelp(
      "A bearer token (JWT) to show in place of a certificate. The file is read again when it changes.",
      valueName: "path"))
  var tokenFile: String?

  func validate() throws {
    guard (self.tlsCertFile == nil) == (self.tlsKeyFile == nil) else {
      throw ValidationError("--tls-cert-file and --tls-key-file go together")
    }
  }

  var fields: TLSFields {
    TLSFields(
      ca: self.tlsCaFile.map(PEMPlace.file), cert: self.tlsCertFile.map(PEMPlace.file),
      key: self.tlsKeyFile.map(PEMPlace.file), serverName: self.tlsServerName, tokenFile: self.tokenFile)
  }
}
