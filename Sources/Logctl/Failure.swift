import ArgumentParser
import Glibc
import ProgLogClient

/// How a command ends that fails.
enum Failure {
  static let remedyForDenial =
    "allow that in the access rules, or run the command as an administrator (on Kubernetes: 'kubectl proglog logctl COMMAND')"

  /// Runs `body`, and ends the process with one line and the failure's code when it fails.
  ///
  /// - Parameter remedy: for a refusal by the access rules. The servers add none, because their text is part of the API.
  static func ending(ifDenied remedy: String = remedyForDenial, _ body: () async throws -> Void) async throws {
    do {
      try await body()
    } catch is OutputClosed {
      // Whoever read the output has enough: `logctl consume | head`.
    } catch let code as ExitCode {
      // Any message has been printed already.
      throw code
    } catch {
      let text = self.text(error)
      Terminal.complain(text.contains(" not permitted to ") ? "\(text); \(remedy)" : text)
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
