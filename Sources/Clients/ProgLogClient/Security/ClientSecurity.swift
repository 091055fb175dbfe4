import Basics
import Certificates
import GRPCNIOTransportHTTP2Posix

/// How connections to the servers are secured.
public enum ClientSecurity: Sendable, Hashable {
  /// Not at all: anyone on the network path can read and change what is sent.
  case plaintext
  /// TLS 1.2 or later, with PEM files.
  case tls(TLSFiles)
  /// TLS 1.2 or later, with PEM texts in memory, for example from an API.
  case contents(TLSContents)
}

/// PEM files for TLS. They are read again for each connection and when the list of servers is refreshed. If they
/// have changed, new connections use the new files, and existing ones stay open until their calls have ended.
public struct TLSFiles: Sendable, Hashable {
  /// Certificates of the authorities that may sign the servers' certificates; `nil`: the system's.
  public var authorities: String?
  /// The client's certificate, followed by any intermediate ones; `nil`: the client presents none.
  public var certificate: String?
  /// Its private key.
  public var privateKey: String?
  /// The name that the servers' certificates must have, if it is not the host in the address.
  public var serverName: String?
  /// Identifies the client in place of a certificate, to servers that accept tokens.
  public var token: BearerToken?

  /// Creates a set of files.
  ///
  /// - Precondition: a certificate needs its private key, and the other way round.
  public init(
    authorities: String? = nil, certificate: String? = nil, privateKey: String? = nil, serverName: String? = nil
  ) {
    precondition(
      (certificate == nil) == (privateKey == nil), "a certificate needs its private key, and the other way round")
    self.authorities = authorities
    self.certificate = certificate
    self.privateKey = privateKey
    self.serverName = serverName
  }
}

/// PEM texts for TLS, for clients whose certificates are not in files. They never change: to use others, create another
/// client.
public struct TLSContents: Sendable, Hashable {
  /// Certificates of the authorities that may sign the servers' certificates; `nil`: the system's.
  public var authorities: String?
  /// The client's certificate, followed by any intermediate ones; `nil`: the client presents none.
  public var certificate: String?
  /// Its private key.
  public var privateKey: String?
  /// The name that the servers' certificates must have, and that calls send as `:authority`, if it is not the host in
  /// the address.
  public var serverName: String?
  /// Identifies the client in place of a certificate, to servers that accept tokens.
  public var token: BearerToken?

  /// - Precondition: a certificate needs its private key, and the other way round.
  public init(
    authorities: String? = nil, certificate: String? = nil, privateKey: String? = nil, serverName: String? = nil
  ) {
    precondition(
      (certificate == nil) == (privateKey == nil), "a certificate needs its private key, and the other way round")
    self.authorities = authorities
    self.certificate = certificate
    self.privateKey = privateKey
    self.serverName = serverName
  }
}

/// A private key does not belong in a log: descriptions leave it out.
extension TLSContents: CustomStringConvertible, CustomReflectable {
  /// A description without the certificates and the key.
  public var description: String {
    "TLSContents(serverName: \(self.serverName ?? "none"), certificate: \(self.certificate == nil ? "none" : "given"))"
  }

  /// The same as the description.
  public var customMirror: Mirror { Mirror(self, children: ["description": self.description]) }
}

/// A way to one server that connections can be made on.
struct ServerTransport {
  let http2: HTTP2ClientTransport.Posix
  /// `nil`: plaintext.
  let tls: ServerTLS?
}

/// The TLS settings that help to explain a failed handshake between a client and a server.
struct ServerTLS: Sendable {
  let verification: ServerVerification
  /// The identity that the client presents.
  let identity: TLSMaterial.Identity?
}

extension ClientSecurity {
  /// Reads what is to be read.
  ///
  /// - Returns: `nil` for plaintext.
  /// - Throws: ``ProgLogError/invalidTLS(file:reason:)``.
  func material() throws(ProgLogError) -> TLSMaterial? {
    try self.token?.checkFile()
    return switch self {
    case .plaintext: nil
    case .tls(let files):
      try TLSMaterial(
        authorities: files.authorities.map { .file($0) }, certificate: files.certificate.map { .file($0) },
        privateKey: files.privateKey.map { .file($0) })
    case .contents(let contents):
      try TLSMaterial(
        authorities: contents.authorities.map { .text($0) }, certificate: contents.certificate.map { .text($0) },
        privateKey: contents.privateKey.map { .text($0) })
    }
  }

  var token: BearerToken? {
    switch self {
    case .plaintext: nil
    case .tls(let files): files.token
    case .contents(let contents): contents.token
    }
  }

  /// The name for the handshake when it was chosen by hand.
  private var serverName: String? {
    switch self {
    case .plaintext: nil
    case .tls(let files): files.serverName
    case .contents(let contents): contents.serverName
    }
  }

  /// A transport to one server.
  ///
  /// - Parameters:
  ///   - serverName: by which the caller knows the server, when that is not the address's host.
  ///   - material: `nil` for plaintext.
  ///   - closesWhenSilent: if so, that takes the place of the configuration's callback for new sockets.
  /// - Throws: ``ProgLogError/invalidTLS(file:reason:)`` for what TLS does not take.
  func transport(
    to address: NodeAddress, serverName: String?, material: TLSMaterial?, config: HTTP2ClientTransport.Posix.Config,
    closesWhenSilent: Bool = true
  ) throws(ProgLogError) -> ServerTransport {
    var config = config
    if closesWhenSilent { config.channelDebuggingCallbacks.onCreateTCPConnection = { $0.closeWhenSilent(.grpc) } }
    do {
      guard let material else {
        // A name that was looked up here is what the caller knows the server by: servers tell other addresses by other names.
        if let serverName { config.http2.authority = "\(serverName):\(address.port)" }
        return ServerTransport(
          http2: try HTTP2ClientTransport.Posix(target: address.target, transportSecurity: .plaintext, config: config),
          tls: nil)
      }
      let chosen = self.serverName ?? serverName
      // gRPC names the server so in the handshake too, where an address has no place (RFC 6066 §3).
      if let chosen, case .host = ServerName(chosen) { config.http2.authority = chosen }
      let verification = ServerVerification(
        ServerVerifier(authorities: material.authorities, name: ServerName(chosen ?? address.host)))
      return ServerTransport(
        http2: try HTTP2ClientTransport.Posix(
          target: address.target, transportSecurity: try material.transportSecurity(verification), config: config),
        tls: ServerTLS(verification: verification, identity: material.identity))
    } catch {
      throw .invalidTLS(file: self.sources, reason: ProgLogError.rootCause(of: error))
    }
  }

  /// Where to look for what is wrong.
  private var sources: String {
    switch self {
    case .plaintext: ""
    case .tls(let files):
      [files.authorities, files.certificate, files.privateKey].compactMap { $0 }.joined(separator: ", ")
    case .contents: PEMSource.text("").name
    }
  }
}
