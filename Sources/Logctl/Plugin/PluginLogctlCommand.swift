import ArgumentParser
import Glibc
import KubernetesClient

struct PluginLogctlCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "logctl", abstract: "Runs a command of logctl as the log's administrator.",
    discussion: """
      It needs the permission to read the log's Secrets, and writes no key to disk. No access rule restricts an \
      administrator. If the servers' addresses do not answer, it goes through 'kubectl port-forward'. Put the options \
      below before the command.

      Examples:
        kubectl proglog logctl cluster status
        kubectl proglog logctl -n shop --log orders groups describe billing
      """)

  @Option(help: PluginOptions.logHelp) var log: ObjectName?
  @OptionGroup var options: PluginOptions

  @Argument(parsing: .captureForPassthrough, help: "The command of logctl, with its options.")
  var command: [String] = []

  private var words: [String] { self.command.first == "--" ? Array(self.command.dropFirst()) : self.command }

  /// Whether logctl is given an option. The words behind `--` are not its own.
  private func has(_ option: String) -> Bool {
    self.words.prefix { $0 != "--" }.contains { $0 == option || $0.hasPrefix("\(option)=") }
  }

  func validate() throws {
    guard let first = self.words.first, !["-h", "--help"].contains(first) else { throw CleanExit.helpRequest(self) }
    // kubectl takes these anywhere. Passing one over would change another cluster than the one that was meant.
    if let option = ["--context", "--kubeconfig", "--namespace", "--log"].first(where: self.has) {
      throw ValidationError("put \(option) before '\(first)': the words from there on are logctl's")
    }
    if self.has("--kube") { throw ValidationError("--kube connects as a user: select the log with -n and --log") }
  }

  func run() async throws {
    signal(SIGPIPE, SIG_IGN)
    let arguments = LogctlCommand.translating(self.words)
    // Help and mistakes need no cluster.
    let parsed: any ParsableCommand
    do { parsed = try await LogctlCommand.asyncParseAsRoot(arguments) } catch { LogctlCommand.exit(withError: error) }
    guard var command = parsed as? any AsyncParsableCommand, !(parsed is LogctlCommand) else {
      return await LogctlCommand.main(arguments)
    }
    try await self.options.withLog(self.log?.name) { published, client in
      var context = try await published.administratorContext(isInside: self.options.isInCluster, client)
      var tunnel: PortForward?
      if !self.has("--addr"), try await PortForward.firstToAnswer(context.addrs, context) == nil {
        tunnel = try await PortForward.open(to: published, context, kubectlOptions: self.options.forKubectl)
        if let tunnel { context.addrs = [tunnel.address] }
      }
      defer { tunnel?.close() }
      do { try await ConnectionOptions.$administered.withValue(context) { try await command.run() } } catch {
        LogctlCommand.exit(withError: error)
      }
    }
  }
}
