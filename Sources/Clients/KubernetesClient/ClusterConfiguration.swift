package import Basics
import FoundationEssentials

/// How to reach an API server and how to prove who we are.
package struct ClusterConfiguration: Sendable, Hashable {
  package var server: ServerAddress
  /// Where objects go when nothing else is said.
  package var namespace: String
  /// PEM certificates to trust; the system's when nil.
  package var certificateAuthority: Credential?
  /// The name in the server's certificate, where it is not the host of `server`.
  package var tlsServerName: String?
  /// False only where a person asked for it.
  package var verifiesServer: Bool
  package var clientCertificate: ClientCertificate?
  package var bearerToken: Credential?
  /// Gives the token and the client certificate in the place of those above.
  package var execPlugin: ExecPlugin?
  package var impersonation: Impersonation?
  package var proxy: ProxyServer?
  /// Warnings about requested settings that are ignored, as sentences for the connecting program to log.
  package var warnings: [String] = []

  package init(
    server: ServerAddress, namespace: String = "default", certificateAuthority: Credential? = nil,
    tlsServerName: String? = nil, verifiesServer: Bool = true, clientCertificate: ClientCertificate? = nil,
    bearerToken: Credential? = nil, execPlugin: ExecPlugin? = nil, impersonation: Impersonation? = nil,
    proxy: ProxyServer? = nil
  ) {
    self.server = server
    self.namespace = namespace
    self.certificateAuthority = certificateAuthority
    self.tlsServerName = tlsServerName
    self.verifiesServer = verifiesServer
    self.clientCertificate = clientCertificate
    self.bearerToken = bearerToken
    self.execPlugin = execPlugin
    self.impersonation = impersonation
    self.proxy = proxy
  }
}

/// A certificate, key or token: what it is, or the file that holds it now and something newer later.
package enum Credential: Sendable, Hashable {
  /// `origin` names where it was read, for error messages.
  case inline([UInt8], origin: String)
  case file(path: String)
}

package struct ClientCertificate: Sendable, Hashable {
  /// PEM, the leaf first.
  package var chain: Credential
  package var key: Credential

  package init(chain: Credential, key: Credential) {
    self.chain = chain
    self.key = key
  }
}

extension ClusterConfiguration {
  /// In a pod its service account; elsewhere the kubeconfig of the environment.
  ///
  /// - Parameter context: a context of the kubeconfig; asking for one never means the service account.
  package static func detect(
    context: String? = nil, environment: [String: String]
  ) throws(KubernetesError) -> ClusterConfiguration {
    isInCluster(context: context, environment: environment)
      ? try inCluster(environment: environment) : try kubeconfig(context: context, environment: environment)
  }

  /// Whether `detect` takes the service account.
  package static func isInCluster(context: String? = nil, environment: [String: String]) -> Bool {
    environment["KUBERNETES_SERVICE_HOST"] != nil && environment["KUBECONFIG"] == nil && context == nil
  }
}

extension ClusterConfiguration {
  /// Where the kubelet puts a pod's service account.
  package static let serviceAccountDirectory = "/var/run/secrets/kubernetes.io/serviceaccount"

  /// The configuration of a pod with a service account. Its files are read again when they change.
  package static func inCluster(
    environment: [String: String], directory: String = serviceAccountDirectory
  ) throws(KubernetesError) -> ClusterConfiguration {
    func variable(_ name: String) throws(KubernetesError) -> String {
      guard let value = environment[name], !value.isEmpty else {
        throw .configuration("\(name) is not set: not in a pod, or the pod lacks service links; use a kubeconfig")
      }
      return value
    }
    let host = try variable("KUBERNETES_SERVICE_HOST")
    let port = try variable("KUBERNETES_SERVICE_PORT")
    guard let number = Int(port), (1...65_535).contains(number) else {
      throw .configuration("KUBERNETES_SERVICE_PORT is \"\(port)\", not a port from 1 to 65535")
    }
    // Read now, so that a pod without its service account stops at once and says why.
    let token = Credential.file(path: "\(directory)/token")
    let authority = Credential.file(path: "\(directory)/ca.crt")
    _ = try token.text()
    _ = try authority.read()
    return ClusterConfiguration(
      server: ServerAddress(usesTLS: true, host: host, port: number),
      namespace: try Credential.file(path: "\(directory)/namespace").text(),
      certificateAuthority: authority, bearerToken: token)
  }
}

extension ClusterConfiguration {
  /// The configuration that kubectl would use: the files of `KUBECONFIG`, else `~/.kube/config`.
  ///
  /// - Parameter context: a context's name; the file's `current-context` when nil.
  package static func kubeconfig(
    context: String? = nil, environment: [String: String]
  ) throws(KubernetesError) -> ClusterConfiguration {
    let listed = (environment["KUBECONFIG"] ?? "").split(separator: ":").map(String.init)
    let files = listed.isEmpty ? ["\(environment["HOME"] ?? "/root")/.kube/config"] : listed
    // Kubectl passes over the files of the list that do not exist.
    let existing = files.filter { FileManager.default.fileExists(atPath: $0) }
    guard !existing.isEmpty else {
      throw .configuration("no kubeconfig: \(files.joined(separator: ", ")) not found; set KUBECONFIG")
    }
    return try kubeconfig(files: existing, context: context, environment: environment)
  }

  /// Merges files as kubectl does: for each name, and for `current-context`, the first file that has it wins.
  ///
  /// - Parameter environment: names the proxy where the files do not; this process's own when nil.
  package static func kubeconfig(
    files: [String], context contextName: String? = nil, environment: [String: String]? = nil
  ) throws(KubernetesError) -> ClusterConfiguration {
    let merged = try MergedKubeconfig(files: files)
    let origin = files.joined(separator: ":")
    guard let name = contextName ?? merged.currentContext else {
      throw .configuration("\(origin): current-context is not set; name a context")
    }
    let context = try merged.entry(name, in: \.contexts, "contexts")
    let cluster = try merged.entry(context.value.cluster, in: \.clusters, "clusters")
    let user: MergedKubeconfig.Entry<Kubeconfig.User>? =
      if let name = context.value.user, !name.isEmpty { try merged.entry(name, in: \.users, "users") } else { nil }
    var configuration = try cluster.configuration()
    if let namespace = context.value.namespace, !namespace.isEmpty { configuration.namespace = namespace }
    if configuration.proxy == nil {
      configuration.takeProxy(from: environment ?? ProcessInfo.processInfo.environment)
    }
    try user?.identify(in: &configuration)
    configuration.execPlugin?.clusterSettings = cluster.value.pluginSettings
    return configuration
  }

  private mutating func takeProxy(from variables: [String: String]) {
    guard let url = HTTPURL(server.description) else { return }
    switch ProxyEnvironment({ variables[$0] }).route(to: url) {
    case .direct: break
    case .through(let proxy): self.proxy = proxy
    case .unknown(let variable):
      warnings.append("\(variable) is ignored: only proxies with an http:// URL are supported")
    }
  }
}
