import ArgumentParser
import ProgLogClient
import Schemas

/// The options that name a schema registry.
struct RegistryOptions: ParsableArguments {
  @Option(
    name: .shortAndLong,
    help: ArgumentHelp("An outside schema registry with Confluent's API, in place of the context's.", valueName: "url"))
  var registry: String?

  @Option(help: ArgumentHelp("The user, or API key, to log in with.", valueName: "name"))
  var registryUser: String?

  @Option(help: ArgumentHelp("A file with that user's password.", valueName: "path"), completion: .file())
  var registryPasswordFile: String?

  @Option(help: ArgumentHelp("A file with a bearer token, in place of a user.", valueName: "path"), completion: .file())
  var registryTokenFile: String?

  @Option(help: ArgumentHelp("The registry's CA, PEM. Default: the system's.", valueName: "path"), completion: .file())
  var registryCaFile: String?

  @Option(help: ArgumentHelp("A certificate to show the registry, PEM.", valueName: "path"), completion: .file())
  var registryCertFile: String?

  @Option(help: ArgumentHelp("Its private key, PEM.", valueName: "path"), completion: .file())
  var registryKeyFile: String?

  @Option(help: ArgumentHelp("How long to wait for the registry. Default: half of --timeout.", valueName: "seconds"))
  var registryTimeout: Double?

  func validate() throws { try self.registryTimeout.map { try ConnectionOptions.check($0, of: "--registry-timeout") } }

  var fields: RegistryFields {
    RegistryFields(
      url: self.registry, user: self.registryUser, passwordFile: self.registryPasswordFile,
      tokenFile: self.registryTokenFile, caFile: self.registryCaFile, certFile: self.registryCertFile,
      keyFile: self.registryKeyFile)
  }

  /// These options over the context that `connection` selects; nil if neither names a registry.
  func settings(for connection: ConnectionOptions) throws -> RegistrySettings? {
    // Records wait for the registry, and are still to appear within --timeout.
    try self.fields.over(Self.fields(ofContext: connection)).settings(
      timeout: .seconds(self.registryTimeout ?? connection.timeout / 2))
  }

  /// The registry that these options or the context name, or else the cluster's own.
  func open(
    _ connection: ConnectionOptions, _ client: ProgLogClient, isImplied: Bool = false,
    onProblem: @escaping @Sendable (String) -> Void = { _ in }
  ) throws -> SchemaRegistry {
    if let settings = try self.settings(for: connection) { return try SchemaRegistry(settings, onProblem: onProblem) }
    return SchemaRegistry(
      ClusterRegistry(client), timeout: .seconds(connection.timeout), isImplied: isImplied, onProblem: onProblem)
  }

  static func fields(ofContext connection: ConnectionOptions) throws -> RegistryFields {
    let context =
      connection.kubernetes.kube != nil || ConnectionOptions.administered != nil
      ? nil
      : try ServerAccess.context(
        addr: connection.addr, named: connection.context, environment: .process,
        contexts: ContextFile(environment: .process))
    return context?.registry ?? RegistryFields()
  }
}
