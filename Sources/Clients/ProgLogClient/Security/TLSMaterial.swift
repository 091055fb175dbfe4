import Basics
import Certificates
import GRPCNIOTransportHTTP2Posix
import X509

/// The certificates and key that connections use, read from the TLS files or given directly.
struct TLSMaterial: Sendable, Equatable {
  /// `nil`: the system's.
  let authorities: [Certificate]?
  let identity: Identity?

  /// The certificate chain that the client presents, and its private key.
  struct Identity: Sendable, Equatable {
    /// The leaf first.
    let chain: [Certificate]
    let privateKey: Certificate.PrivateKey
  }

  /// - Throws: ``ProgLogError/invalidTLS(file:reason:)`` for what cannot be read, or does not belong together.
  init(authorities: PEMSource?, certificate: PEMSource?, privateKey: PEMSource?) throws(ProgLogError) {
    self.authorities = try authorities?.parse { text throws(PEMError) in try PEM.certificates(in: text) }
    guard let certificate, let privateKey else {
      self.identity = nil
      return
    }
    let chain = try certificate.parse { text throws(PEMError) in
      try PEM.certificates(in: text, ignoresOthers: true)
    }
    let key = try privateKey.parse { text throws(PEMError) in try PEM.privateKey(in: text, ignoresOthers: true) }
    do { try CertificateVerifier.check(key, belongsTo: chain[0]) } catch {
      throw .invalidTLS(file: privateKey.name, reason: "\(error)")
    }
    self.identity = Identity(chain: chain, privateKey: key)
  }

  /// - Parameter verification: of the server that is connected to.
  func transportSecurity(
    _ verification: ServerVerification
  ) throws -> HTTP2ClientTransport.Posix.TransportSecurity {
    let identity = try self.identity.map { identity in
      (try PEM.text(of: identity.chain), try PEM.text(of: identity.privateKey))
    }
    return .tls { tls in
      if let (chain, key) = identity {
        tls.certificateChain = [.bytes(Array(chain.utf8), format: .pem)]
        tls.privateKey = .bytes(Array(key.utf8), format: .pem)
      }
      // Who is trusted, and under which name, is for our verification to say.
      tls.trustRoots = .certificates([])
      tls.serverCertificateVerification = .noHostnameVerification
      tls.customVerificationCallback = verification.callback
    }
  }
}

/// Where PEM comes from.
enum PEMSource {
  case file(String)
  case text(String)

  /// For errors.
  var name: String {
    switch self {
    case .file(let path): path
    case .text: "the given PEM text"
    }
  }

  /// - Throws: ``ProgLogError/invalidTLS(file:reason:)``.
  func parse<Value>(_ parse: (String) throws(PEMError) -> Value) throws(ProgLogError) -> Value {
    let text: String
    do {
      switch self {
      case .file(let path): text = try PEM.text(SmallFile.read(path))
      case .text(let given): text = given
      }
      return try parse(text)
    } catch let error as FileError {
      if error.isMissingFile {
        throw .invalidTLS(file: self.name, reason: "there is no such file")
      }
      throw .invalidTLS(file: self.name, reason: "\(error.problem)")
    } catch {
      throw .invalidTLS(file: self.name, reason: "\(error)")
    }
  }
}
