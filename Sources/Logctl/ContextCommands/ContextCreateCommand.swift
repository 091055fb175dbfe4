import ArgumentParser
import Basics
import FoundationEssentials
import Schemas

/// Adds a context.
struct ContextCreateCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "create", abstract: "Adds a context to the configuration file.",
    discussion: """
      Stores the addresses, and the absolute paths of the files; it copies no key or password, and contacts no server. \
      The first context becomes the current one.

      Examples:
        logctl context create laptop --addr 127.0.0.1:8400
        logctl context create production --addr log-0.example.com:8400 --use \\
          --tls-ca-file ca.pem --tls-cert-file ada.pem --tls-key-file ada-key.pem \\
          --registry https://registry.example.com \\
          --registry-user ada --registry-password-file password
      """)

  @Argument(help: ArgumentHelp("The new context.", valueName: "name"))
  var name: String

  @Option(help: ArgumentHelp("Nodes of the cluster, separated by commas.", valueName: "host:port"))
  var addr: String

  @Flag(help: "Make it the current context.")
  var use = false

  @OptionGroup(title: "TLS Options") var tls: TLSOptions
  @OptionGroup(title: "Schema Registry Options") var registry: RegistryOptions

  func validate() throws {
    guard !self.name.isEmpty, self.name.allSatisfy({ $0.isLetter || $0.isNumber || "._-/@:".contains($0) }) else {
      throw ValidationError("a context's name has letters, digits and any of . _ - / @ :")
    }
    do { _ = try ServerAccess.seeds(ServerAccess.split(self.addr)) } catch { throw ValidationError("--addr: \(error)") }
    if self.registry.registryTimeout != nil {
      throw ValidationError("a context has no timeouts: give them to each command")
    }
    if let problem = self.registry.fields.problem { throw ValidationError(problem) }
  }

  func run() async throws {
    try await Failure.ending {
      var context = ContextFile.Context(
        name: self.name, addrs: ServerAccess.split(self.addr),
        tls: self.tls.fields == TLSFields() ? nil : self.tls.fields, registry: self.registry.fields)
      var missing: String?
      context.changePaths { path in
        if !SmallFile.exists(path) { missing = path }
        return path.hasPrefix("/") ? path : "\(FileManager.default.currentDirectoryPath)/\(path)"
      }
      if let missing { throw ContextError(description: "there is no file \(missing), so no context was added") }
      // This checks the registry's address and files, and does not connect.
      _ = try context.registry.settings(timeout: .seconds(1)).map { try SchemaRegistry($0) }
      let file = try ContextFile(environment: .process)
      try file.add(context)
      let isCurrent = self.use || file.contexts.isEmpty
      if isCurrent { try ContextFile(environment: .process).use(self.name) }
      try Terminal.say("context \(self.name) is added\(isCurrent ? ", and is the current one" : "")")
    }
  }
}
