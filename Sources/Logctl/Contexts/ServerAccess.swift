import Basics
import Certificates
import ProgLogClient

/// Which servers a command talks to, and how.
struct ServerAccess: Equatable {
  static let addressVariable = "LOGCTL_ADDR"
  static let contextVariable = "LOGCTL_CONTEXT"
  static let defaultAddress = "127.0.0.1:8400"

  var seeds: [NodeAddress]
  var security: ClientSecurity

  /// Resolves the settings in order of precedence: options, a context named by an option, the environment, the current
  /// context, the node whose environment this is, the default. The TLS settings are the context's, with options overriding single fields.
  ///
  /// - Parameter published: what a ProgLog in Kubernetes tells, if one was named; it counts as a context that was named by an option.
  /// - Throws: ``ProgLogError/invalidAddress(_:reason:)`` or ``ContextError``.
  init(
    addr: String?, context: String?, published: ContextFile.Context? = nil, tls: TLSFields, environment: Environment,
    contexts: ContextFile
  ) throws {
    let address = context == nil && published == nil ? environment.value(Self.addressVariable) : nil
    var chosen = try published ?? Self.context(addr: addr, named: context, environment: environment, contexts: contexts)
    if chosen == nil, addr == nil, address == nil, tls == TLSFields() { chosen = Self.ownNode(environment) }
    let addresses = addr.map(Self.split) ?? address.map(Self.split) ?? chosen?.addrs ?? [Self.defaultAddress]
    self.seeds = try Self.seeds(addresses)
    let fields = tls.over(chosen?.tls ?? TLSFields())
    self.security = chosen?.tls == nil && tls == TLSFields() ? .plaintext : try fields.security
  }

  /// The context of the configuration file that applies, if any.
  static func context(
    addr: String?, named name: String?, environment: Environment, contexts: ContextFile
  ) throws(ContextError) -> ContextFile.Context? {
    if let name = name ?? environment.value(Self.contextVariable) { return try contexts.context(name) }
    // An address without the name of a context has nothing to do with the one that happens to be current.
    return addr == nil && environment.value(Self.addressVariable) == nil ? try contexts.current : nil
  }

  /// In a server's pod, logctl has the server's variables. Its certificate may read the cluster's status.
  private static func ownNode(_ environment: Environment) -> ContextFile.Context? {
    guard let address = environment.value("LOGD_ADVERTISE_RPC_ADDR"),
      let authorities = environment.value("LOGD_SERVER_TLS_CA_FILE"),
      let certificate = environment.value("LOGD_PEER_TLS_CERT_FILE"),
      let key = environment.value("LOGD_PEER_TLS_KEY_FILE")
    else { return nil }
    return ContextFile.Context(
      name: address, addrs: [address], tls: TLSFields(ca: .file(authorities), cert: .file(certificate), key: .file(key))
    )
  }

  static func split(_ text: String) -> [String] {
    text.split(separator: ",", omittingEmptySubsequences: false).map(String.init)
  }

  static func seeds(_ addresses: [String]) throws(ProgLogError) -> [NodeAddress] {
    var seeds: [NodeAddress] = []
    for address in addresses { seeds.append(try NodeAddress(parsing: address)) }
    return seeds
  }
}

/// The TLS settings from a file or a command line.
struct TLSFields: Equatable {
  var ca: PEMPlace?
  var cert: PEMPlace?
  var key: PEMPlace?
  var serverName: String?
  var tokenFile: String?

  /// These, and the others' where there is none.
  func over(_ others: TLSFields) -> TLSFields {
    TLSFields(
      ca: self.ca ?? others.ca, cert: self.cert ?? others.cert, key: self.key ?? others.key,
      serverName: self.serverName ?? others.serverName, tokenFile: self.tokenFile ?? others.tokenFile)
  }

  mutating func changePaths(_ change: (String) -> String) {
    for place in [\Self.ca, \.cert, \.key] {
      if let path = self[keyPath: place]?.file { self[keyPath: place] = .file(change(path)) }
    }
    self.tokenFile = self.tokenFile.map(change)
  }

  /// Files are named, so that what changes in them is read again; beside a text they are read now.
  ///
  /// - Throws: ``ContextError``.
  var security: ClientSecurity {
    get throws(ContextError) {
      guard (self.cert == nil) == (self.key == nil) else {
        throw ContextError(description: "a certificate and its key go together: give both cert-file and key-file")
      }
      let places = [self.ca, self.cert, self.key]
      let token = self.tokenFile.map(BearerToken.file)
      if places.contains(where: { $0?.text != nil }) {
        var contents = TLSContents(
          authorities: try self.ca?.contents, certificate: try self.cert?.contents, privateKey: try self.key?.contents,
          serverName: self.serverName)
        contents.token = token
        return .contents(contents)
      }
      var files = TLSFiles(
        authorities: self.ca?.file, certificate: self.cert?.file, privateKey: self.key?.file,
        serverName: self.serverName)
      files.token = token
      return .tls(files)
    }
  }
}

/// Where certificates or a key are, in PEM.
enum PEMPlace: Equatable {
  case file(String)
  /// Here.
  case text(String)

  var file: String? { if case .file(let path) = self { path } else { nil } }
  var text: String? { if case .text(let text) = self { text } else { nil } }

  fileprivate var contents: String {
    get throws(ContextError) {
      switch self {
      case .text(let text): return text
      case .file(let path):
        do { return String(decoding: try SmallFile.read(path), as: UTF8.self) } catch {
          throw ContextError(description: "\(error)")
        }
      }
    }
  }
}
