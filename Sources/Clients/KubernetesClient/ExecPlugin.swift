import Basics
import FoundationEssentials
import Logging
import NIOPosix
import Subprocesses

/// A program that gives credentials: `users[].user.exec` of a kubeconfig, as clouds use it (client-go's exec plugins).
package struct ExecPlugin: Sendable, Hashable {
  package struct Variable: Sendable, Hashable, Decodable {
    package var name: String
    package var value: String

    package init(name: String, value: String) {
      self.name = name
      self.value = value
    }
  }

  /// `client.authentication.k8s.io/v1` or its beta: what is written to it and what it must answer in.
  package var apiVersion: String
  /// A path, or a name that is looked up in `PATH`.
  package var command: String
  package var arguments: [String]
  /// Added to our own environment.
  package var variables: [Variable]
  /// Whether it is told which API server the credentials are for.
  package var wantsCluster: Bool
  /// The plugin's settings in the kubeconfig's cluster; passed on with the rest of the cluster.
  package var clusterSettings: JSONValue?
  /// The advice to show when the program is not installed.
  package var installHint: String?
  /// Where it was asked for, for error messages.
  package var origin: String

  package init(
    apiVersion: String, command: String, arguments: [String] = [], variables: [Variable] = [],
    wantsCluster: Bool = false, clusterSettings: JSONValue? = nil, installHint: String? = nil, origin: String
  ) {
    self.apiVersion = apiVersion
    self.command = command
    self.arguments = arguments
    self.variables = variables
    self.wantsCluster = wantsCluster
    self.clusterSettings = clusterSettings
    self.installHint = installHint
    self.origin = origin
  }

  static let knownVersions = ["client.authentication.k8s.io/v1", "client.authentication.k8s.io/v1beta1"]
}

extension ExecPlugin {
  /// The environment of the program: ours, what the kubeconfig adds, and `KUBERNETES_EXEC_INFO`.
  func environment(
    _ inherited: [String: String], for cluster: ClusterConfiguration
  ) throws(KubernetesError) -> [String: String] {
    var environment = inherited
    for variable in variables { environment[variable.name] = variable.value }
    environment["KUBERNETES_EXEC_INFO"] = String(
      decoding: try JSONCoding.encode(try information(for: cluster)), as: UTF8.self)
    return environment
  }

  /// Runs the program; cancellation ends it.
  func output(environment: [String: String]) async throws(KubernetesError) -> [UInt8] {
    do {
      return try await Subprocess.output(of: command, arguments, environment: environment) {
        try await NIOThreadPool.singleton.runIfActive($0)
      }
    } catch {
      throw .configuration("\(origin): \(command) \(error)\(installHint.map { ". \($0)" } ?? "")")
    }
  }

  private func information(for cluster: ClusterConfiguration) throws(KubernetesError) -> JSONValue {
    var spec: JSONValue = ["interactive": false]
    if wantsCluster {
      var information = try cluster.execInformation()
      information["config"] = clusterSettings
      spec["cluster"] = information
    }
    return ["apiVersion": .string(apiVersion), "kind": "ExecCredential", "spec": spec]
  }
}

extension ProxyServer {
  /// With the login: not for logs.
  var url: String {
    let authority = ServerAddress(usesTLS: false, host: host, port: port).authority
    guard let login else { return "http://\(authority)" }
    return "http://\(login.user.percentEncoded):\(login.password.percentEncoded)@\(authority)"
  }
}

extension ClusterConfiguration {
  fileprivate func execInformation() throws(KubernetesError) -> JSONValue {
    var cluster: JSONValue = ["server": .string("\(server)")]
    if let tlsServerName { cluster["tls-server-name"] = .string(tlsServerName) }
    if !verifiesServer { cluster["insecure-skip-tls-verify"] = true }
    if let certificateAuthority {
      cluster["certificate-authority-data"] = .string(Data(try certificateAuthority.read()).base64EncodedString())
    }
    if let proxy { cluster["proxy-url"] = .string(proxy.url) }
    return cluster
  }
}

/// A credential plugin's answer: a token, a client certificate with its key, or both.
struct ExecCredential: Sendable, Hashable {
  var token: String?
  var clientCertificate: ClientCertificate?
  /// Nil: good until the server refuses it.
  var expiry: Date?

  func isExpired(at time: Date) -> Bool { expiry.map { $0 <= time } ?? false }

  /// Reads an `ExecCredential` of the plugin's standard output.
  init(_ output: [UInt8], of plugin: ExecPlugin) throws(KubernetesError) {
    func wrong(_ what: String) -> KubernetesError { .configuration("\(plugin.origin): \(plugin.command) \(what)") }
    guard let json = try? CheckedJSON.decode(JSONValue.self, from: Data(output)) else {
      throw wrong("wrote \(output.count) bytes that are not JSON")
    }
    guard json["kind"]?.string == "ExecCredential", json["apiVersion"]?.string == plugin.apiVersion else {
      let found = "\(json["apiVersion"]?.string ?? "") \(json["kind"]?.string ?? "")"
      throw wrong("answered with \"\(found)\", not with an ExecCredential of \(plugin.apiVersion)")
    }
    guard let status = json["status"] else { throw wrong("answered without a status") }
    if let token = status["token"]?.string, !token.isEmpty { self.token = token }
    let origin = "the answer of \(plugin.command)"
    switch (status["clientCertificateData"]?.string ?? "", status["clientKeyData"]?.string ?? "") {
    case ("", ""): break
    case (_, ""), ("", _):
      throw wrong("answered with only one of clientCertificateData and clientKeyData: both are needed")
    case (let chain, let key):
      clientCertificate = ClientCertificate(
        chain: .inline([UInt8](chain.utf8), origin: "\(origin): clientCertificateData"),
        key: .inline([UInt8](key.utf8), origin: "\(origin): clientKeyData"))
    }
    guard token != nil || clientCertificate != nil else {
      throw wrong("answered with neither a token nor a certificate")
    }
    if let text = status["expirationTimestamp"]?.string {
      guard let expiry = try? Date(text, strategy: .iso8601) else {
        throw wrong("answered with the invalid expirationTimestamp \"\(text)\"")
      }
      self.expiry = expiry
    }
  }
}

/// Runs a credential plugin when its last answer has expired or was refused; for all who ask at that time together,
/// once.
actor ExecCredentialSource {
  private let run: @Sendable () async throws(KubernetesError) -> ExecCredential
  private let now: @Sendable () -> Date
  private var credential: ExecCredential?
  private var running: Task<Result<ExecCredential, KubernetesError>, Never>?

  init(
    now: @escaping @Sendable () -> Date = { .now },
    run: @escaping @Sendable () async throws(KubernetesError) -> ExecCredential
  ) {
    self.now = now
    self.run = run
  }

  func current() async throws(KubernetesError) -> ExecCredential {
    if let credential, !credential.isExpired(at: now()) { return credential }
    return try await renew()
  }

  /// The server refused `refused`: asks for another, unless somebody has done so meanwhile.
  func replace(_ refused: ExecCredential?) async throws(KubernetesError) -> ExecCredential {
    if let credential, credential != refused { return credential }
    return try await renew()
  }

  private func renew() async throws(KubernetesError) -> ExecCredential {
    // Not a child of the task that asks: others wait for the same answer, and its cancellation is not theirs.
    let task =
      running
      ?? Task { [run] in
        do throws(KubernetesError) { return .success(try await run()) } catch { return .failure(error) }
      }
    running = task
    let result = await task.value
    if running == task { running = nil }
    let fresh = try result.get()
    credential = fresh
    return fresh
  }
}

extension ExecCredentialSource {
  /// The longest that a plugin may take: it may have to ask a cloud, but nobody sits there to type.
  private static let timeLimit = Duration.seconds(60)

  init(_ plugin: ExecPlugin, for cluster: ClusterConfiguration, logger: Logger) {
    self.init { () throws(KubernetesError) in
      let inherited = ProcessInfo.processInfo.environment
      let environment = try plugin.environment(inherited, for: cluster)
      let output = try await withTimeLimit(Self.timeLimit) { () throws(KubernetesError) in
        try await plugin.output(environment: environment)
      }
      let credential = try ExecCredential(output, of: plugin)
      logger.debug("a credential plugin answered", metadata: ["command": "\(plugin.command)"])
      return credential
    }
  }
}
