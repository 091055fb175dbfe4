import ArgumentParser
import Dispatch
import Glibc
import ProgLogAPI
import ProgLogClient

extension CompletionKind {
  static var topics: Self { NameCompletion.asking { try await $0.topics().map(\.name) + [logTopic] } }
  static var groups: Self { NameCompletion.asking { try await $0.groups().map(\.name) } }
  static var queues: Self { NameCompletion.asking { try await $0.queues().map(\.name) } }
  static var contexts: Self {
    .custom { _, _, _ in NameCompletion.offered((try? ContextFile(environment: .process))?.contexts.map(\.name) ?? []) }
  }
}

/// Completes names in a shell. A failure offers nothing and prints nothing, because the person is in the middle of a line.
enum NameCompletion {
  /// The shell does not react meanwhile. A `--timeout` in the line replaces it.
  private static let timeoutSeconds = 1

  private static let connectionOptions: Set = [
    "--addr", "--context", "--timeout", "--tls-ca-file", "--tls-cert-file", "--tls-key-file", "--tls-server-name",
    "--token-file", "--kube", "--kube-user", "--kube-context",
  ]

  fileprivate static func asking(
    _ names: @escaping @Sendable (ProgLogClient) async throws -> [String]
  ) -> CompletionKind {
    .custom { words, _, _ in
      do {
        let arguments = self.connectionArguments(in: words, home: Environment.process.value("HOME"))
        let connection = try ConnectionOptions.parse(["--timeout", "\(self.timeoutSeconds)"] + arguments)
        // A name lookup, or a kubeconfig's credential program, cannot be cancelled.
        DispatchQueue.global().asyncAfter(deadline: .now() + connection.timeout) { _exit(0) }
        return self.offered(try await ProgLogClient.withClient(connection.configuration(connection.servers()), names))
      } catch { return [] }
    }
  }

  /// Anybody can name a group, and bash expands the words that it is offered, `$(...)` too.
  static func offered(_ names: [String]) -> [String] {
    names.filter { name in name.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "._-/@:".contains($0)) } }
  }

  /// The options of an unfinished line that select the cluster. Shells pass them as they were typed.
  static func connectionArguments(in words: [String], home: String?) -> [String] {
    // bash splits words at colons and equals signs.
    var joined: [String] = []
    var continues = false
    for word in words {
      let isBreak = !word.isEmpty && word.allSatisfy(":=".contains)
      if let last = joined.last, continues || (isBreak && (word.first == "=" || !self.connectionOptions.contains(last)))
      {
        joined[joined.count - 1] += word
      } else {
        joined.append(word)
      }
      continues = isBreak
    }
    let split = joined.flatMap { $0.hasPrefix("--") ? $0.split(separator: "=", maxSplits: 1).map(String.init) : [$0] }
    return zip(split, split.dropFirst()).filter { self.connectionOptions.contains($0.0) }.flatMap { option, typed in
      let value = typed.filter { $0 != "'" && $0 != "\"" }
      return [option, value.hasPrefix("~/") ? "\(home ?? "~")\(value.dropFirst())" : value]
    }
  }
}
