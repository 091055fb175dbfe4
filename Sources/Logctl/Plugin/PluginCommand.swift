import ArgumentParser
import Basics
import FoundationEssentials
import Glibc
import KubernetesClient
import Telemetry

/// The commands that logctl has under the name `kubectl-proglog`.
struct PluginCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "proglog", _superCommandName: "kubectl",
    abstract: "Shows and repairs the ProgLogs of a Kubernetes cluster.",
    discussion: """
      It needs only your kubeconfig, and no certificate of the log.

      Examples:
        kubectl proglog status -n shop       show the servers, and what is wrong
        kubectl proglog logctl groups list   run logctl as the administrator
        kubectl proglog replace orders-1     give a server a new volume on any node
        kubectl proglog report orders        write an archive for a bug report
      """,
    version: "kubectl-proglog \(BuildVersion.description)",
    subcommands: [
      PluginStatusCommand.self, PluginLogctlCommand.self, PluginReplaceCommand.self, PluginReportCommand.self,
    ])

  /// ArgumentParser's hints name commands that kubectl does not have.
  static func main() async {
    do {
      var command = try await self.asyncParseAsRoot()
      if var command = command as? any AsyncParsableCommand { try await command.run() } else { try command.run() }
    } catch {
      let text = self.fullMessage(for: error).replacing("kubectl help proglog", with: "kubectl proglog help")
        .replacing("See 'proglog", with: "See 'kubectl proglog").replacing(
          "Usage: proglog", with: "Usage: kubectl proglog")
      let code = self.exitCode(for: error)
      if !text.isEmpty {
        try? Terminal.write(Array("\(text)\n".utf8), to: code.isSuccess ? STDOUT_FILENO : STDERR_FILENO)
      }
      Glibc.exit(code.rawValue)
    }
  }
}

/// The name of a ProgLog or a pod. As in kubectl, it may follow its kind and a slash.
struct ObjectName: ExpressibleByArgument {
  let name: String

  init?(argument: String) {
    let bare = argument.replacing(#/^(pods?|plog|proglogs?(\.proglog\.io)?)//#, with: "")
    guard let reference = LogReference(argument: bare), reference.namespace == nil else { return nil }
    self.name = reference.name
  }
}

/// The options that kubectl has under the same names.
struct PluginOptions: ParsableArguments {
  @Option(name: .shortAndLong, help: ArgumentHelp("The log's namespace. Default: the context's.", valueName: "name"))
  var namespace: String?

  @Option(help: ArgumentHelp("A context of the kubeconfig. Default: its current one.", valueName: "name"))
  var context: String?

  @Option(help: ArgumentHelp("Default: $KUBECONFIG, or else ~/.kube/config.", valueName: "path"), completion: .file())
  var kubeconfig: String?

  static var logHelp: ArgumentHelp {
    ArgumentHelp("The ProgLog. Default: the only one in the namespace.", valueName: "name")
  }

  /// The options that make kubectl use the same cluster.
  var forKubectl: [String] {
    [self.context.map { "--context=\($0)" }, self.kubeconfig.map { "--kubeconfig=\($0)" }].compactMap { $0 }
  }

  var isInCluster: Bool {
    self.kubeconfig == nil
      && ClusterConfiguration.isInCluster(context: self.context, environment: ProcessInfo.processInfo.environment)
  }

  /// Runs `body` with a ProgLog, and ends the process if it fails.
  func withLog(
    _ name: String?, _ body: (PublishedLog, RESTClient) async throws -> Void
  ) async throws {
    try await Failure.ending {
      if let path = self.kubeconfig, !SmallFile.exists(path) {
        throw CommandFailure("--kubeconfig: there is no file \(path)")
      }
      try await KubernetesOptions.withClient(context: self.context, kubeconfig: self.kubeconfig) {
        client -> Result<Void, any Error> in
        do { return .success(try await body(try await self.find(name, client), client)) } catch {
          return .failure(error)
        }
      }.get()
    }
  }

  private func find(_ name: String?, _ client: RESTClient) async throws -> PublishedLog {
    let named = self.namespace ?? ""
    let namespace = named.isEmpty ? client.configuration.namespace : named
    if let name {
      return try await PublishedLog.log(LogReference(namespace: namespace, name: name), client)
    }
    let logs: [KubernetesObject]
    do { logs = try await client.list(.progLog, namespace: namespace, labelSelector: nil).items } catch {
      throw CommandFailure(
        error.isNotFound
          ? "this cluster does not have the kind ProgLog: install the operator, or choose another --context"
          : "cannot list the ProgLogs of namespace \(namespace): \(error)")
    }
    if logs.count == 1 { return PublishedLog(log: logs[0]) }
    throw CommandFailure(
      logs.isEmpty
        ? "there is no ProgLog in namespace \(namespace): 'kubectl get plog -A' lists them all"
        : "namespace \(namespace) has several ProgLogs: name one of \(logs.map(\.name).joined(separator: ", "))")
  }
}

extension KubernetesError {
  /// Describes the failure of a request that the API server passes on to a pod's node.
  var descriptionAtPod: String { self.code == nil ? "its node may be down (\(self))" : "\(self)" }
}

extension PublishedLog {
  /// The port of a server's probes and metrics.
  private static let opsPort = 8402

  var members: [JSONValue] { self.log.status["members"]?.array ?? [] }

  /// The plan, in which `refuse` means that a person has to act.
  var steps: [String] { self.plan.map { $0.replacing(/^refuse\s/, with: "needs attention: ") } }

  /// Reads a server's metrics through the API server.
  func metrics(of pod: String, _ client: RESTClient) async throws(KubernetesError) -> String {
    try await client.text(
      ofPod: ObjectKey(namespace: self.log.namespace, name: pod), port: Self.opsPort, "proxy/metrics")
  }
}
