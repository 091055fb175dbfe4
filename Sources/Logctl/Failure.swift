import ArgumentParser
import Glibc
import ProgLogClient

/// How a command ends that fails.
enum Failure {
  /// Runs `body`, and ends the process with one line and the failure's code when it fails.
  static func ending(_ body: () async throws -> Void) async throws {
    do {
      try await body()
    } catch is OutputClosed {
      // Whoever read the output has enough: `logctl consume | head`.
    } catch let code as ExitCode {
      // Any message has been printed already.
      throw code
    } catch {
      Terminal.complain(self.text(error))
      throw ExitCode(FailureCode(error).rawValue)
    }
  }

  /// The client library's names for its settings, each with logctl's name.
  private static let options = [
    ("ClientSecurity.tls", "--tls-ca-file, --tls-cert-file and --tls-key-file"),
    ("TLSFiles.authorities", "--tls-ca-file"), ("TLSFiles.certificate", "--tls-cert-file"),
    ("TLSFiles.privateKey", "--tls-key-file"), ("TLSFiles.serverName", "--tls-server-name"),
  ]

  /// An error in the words of this program.
  static func text(_ error: any Error) -> String {
    self.options.reduce("\(error)") { text, option in text.replacing(option.0, with: option.1) }
  }
}

/// A command cannot do what it was asked to. The text has the remedy.
struct CommandFailure: Error, Equatable, CustomStringConvertible {
  let description: String

  init(_ description: String) { self.description = description }
}
