import ArgumentParser
import FoundationEssentials
import KubernetesClient
import Logging

/// Which ProgLog of a Kubernetes cluster is meant.
struct KubernetesOptions: ParsableArguments {
  @Option(
    help: ArgumentHelp(
      """
      A ProgLog that the operator runs: logctl reads its addresses and a user's certificate with your kubeconfig. \
      Default namespace: that of the kubeconfig's context.
      """, valueName: "[namespace/]name"))
  var kube: LogReference?

  @Option(
    help: ArgumentHelp(
      "The user to connect as: one of spec.users, or a ProgLogUser. Default: the first in spec.users.",
      valueName: "[namespace/]name"))
  var kubeUser: String?

  @Option(help: ArgumentHelp("A context of the kubeconfig. Default: its current one.", valueName: "name"))
  var kubeContext: String?

  func validate() throws {
    guard self.kube != nil || (self.kubeUser == nil && self.kubeContext == nil) else {
      throw ValidationError("--kube-user and --kube-context need --kube, which selects the log")
    }
  }

  /// Whether a ProgLog was named, and this program runs outside its cluster.
  var isRemote: Bool {
    self.kube != nil
      && !ClusterConfiguration.isInCluster(context: self.kubeContext, environment: ProcessInfo.processInfo.environment)
  }

  /// The connection settings that the ProgLog publishes for its servers; `nil`: no ProgLog was named.
  ///
  /// - Throws: ``ContextError``.
  func context() async throws(ContextError) -> ContextFile.Context? {
    guard let reference = self.kube else { return nil }
    let isInside = !self.isRemote
    return try await Self.withClient(context: self.kubeContext) { client throws(ContextError) in
      try await PublishedLog.context(reference, user: self.kubeUser, isInside: isInside, client)
    }
  }

  /// The steps that the operator has yet to take for the ProgLog, a sentence each.
  ///
  /// - Throws: ``ContextError``.
  @Sendable func readPlan() async throws -> [String] {
    guard let reference = self.kube else { return [] }
    return try await Self.withClient(context: self.kubeContext) { client throws(ContextError) in
      try await PublishedLog.log(reference, client).plan
    }
  }

  /// - Parameter kubeconfig: a path that takes the place of `$KUBECONFIG`.
  static func withClient<Value>(
    context: String?, kubeconfig: String? = nil, _ body: (RESTClient) async throws(ContextError) -> Value
  ) async throws(ContextError) -> Value {
    let client: RESTClient
    do throws(KubernetesError) {
      var environment = ProcessInfo.processInfo.environment
      if let kubeconfig { environment["KUBECONFIG"] = kubeconfig }
      let configuration = try ClusterConfiguration.detect(context: context, environment: environment)
      client = try RESTClient(
        configuration, options: Self.clientOptions, logger: Logger(label: "logctl") { _ in Warnings() })
    } catch { throw ContextError(description: "\(error)") }
    do throws(ContextError) {
      let value = try await body(client)
      await client.shutdown()
      return value
    } catch {
      await client.shutdown()
      throw error
    }
  }

  /// Somebody waits at a terminal.
  private static var clientOptions: RESTClient.Options {
    var options = RESTClient.Options.defaults
    options.userAgent = "logctl"
    options.requestTimeout = .seconds(10)
    return options
  }
}

/// A ProgLog by name, as an argument.
struct LogReference: Hashable {
  /// `nil`: that of the kubeconfig.
  var namespace: String?
  var name: String
}

extension LogReference: CustomStringConvertible {
  var description: String { (self.namespace.map { "\($0)/" } ?? "") + self.name }
}

extension LogReference: ExpressibleByArgument {
  init?(argument: String) { self.init(argument: argument, allowsDots: false) }

  /// - Parameter allowsDots: for the names of other kinds than ProgLog.
  init?(argument: String, allowsDots: Bool) {
    let parts = argument.split(separator: "/", omittingEmptySubsequences: false).map(String.init)
    let labels =
      allowsDots ? parts.flatMap { $0.split(separator: ".", omittingEmptySubsequences: false).map(String.init) } : parts
    guard (1...2).contains(parts.count), labels.allSatisfy(Self.isName) else { return nil }
    self.namespace = parts.count == 2 ? parts[0] : nil
    self.name = parts[parts.count - 1]
  }

  /// As Kubernetes has them; anything else would be another path of its API.
  private static func isName(_ text: String) -> Bool {
    !text.isEmpty
      && text.utf8.allSatisfy { byte in
        (UInt8(ascii: "a")...UInt8(ascii: "z")).contains(byte) || (UInt8(ascii: "0")...UInt8(ascii: "9")).contains(byte)
          || byte == UInt8(ascii: "-")
      }
  }
}

/// Prints the Kubernetes client's warnings in this command's style.
private struct Warnings: LogHandler {
  var metadata: Logger.Metadata = [:]
  var logLevel = Logger.Level.warning

  subscript(metadataKey key: String) -> Logger.Metadata.Value? {
    get { self.metadata[key] }
    set { self.metadata[key] = newValue }
  }

  func log(event: LogEvent) { Terminal.complain("\(event.message)") }
}
