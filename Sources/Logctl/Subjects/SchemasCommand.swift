import ArgumentParser
import Schemas

/// The cluster's schema registry.
struct SchemasCommand: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "schemas", abstract: "Registers, shows and imports Avro, Protobuf and JSON schemas.",
    discussion: """
      The cluster keeps schemas under subjects: TOPIC-value for a topic's values, and TOPIC-key for its keys. Each \
      change is a new version, which must be compatible with the one before. A record names its schema by an ID.

      Examples:
        logctl schemas register orders-value order.avsc
        logctl produce -t orders --value-as registry '{"id":7}'
        logctl consume -t orders
        logctl schemas check orders-value order.avsc
        logctl schemas import --registry http://old-registry:8081
      """,
    subcommands: [
      SchemasListCommand.self, SchemasGetCommand.self, SchemasRegisterCommand.self, SchemasCheckCommand.self,
      SchemasDeleteCommand.self, SchemasConfigCommand.self, SchemasImportCommand.self,
    ], aliases: ["schema"])

  /// An unset variable in a script must not address the whole registry.
  @Sendable static func subject(_ argument: String) throws -> String {
    guard !argument.isEmpty else { throw ValidationError("a subject needs a name, such as orders-value") }
    return argument
  }

  /// Others have written subjects and schemas, whose control characters must not reach a terminal.
  static func printable(_ text: String) -> String {
    let scalars = text.replacing("\r\n", with: "\n").unicodeScalars.map { scalar -> Unicode.Scalar in
      scalar.properties.generalCategory == .control && scalar != "\n" && scalar != "\t" ? "\u{FFFD}" : scalar
    }
    return String(String.UnicodeScalarView(scalars))
  }
}

extension ConnectionOptions {
  /// As ``withClient(_:)``, with the cluster's own registry.
  func withRegistry(_ body: @Sendable (ClusterRegistry) async throws -> Void) async throws {
    try await self.withClient { client in
      if let url = try RegistryOptions.fields(ofContext: self).url {
        Terminal.complain("this is the cluster's own registry; consume and produce use the context's, \(url)")
      }
      try await body(ClusterRegistry(client))
    }
  }
}
