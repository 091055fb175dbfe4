import Basics
import Certificates
import FoundationEssentials
import NIOCore
import NIOSSL
import SwiftASN1
import X509

/// Whom to trust, and which certificate to show.
struct TLSSettings: Sendable {
  /// A JDK's `cacerts` has 200 kB.
  private static let maximumStoreBytes = 8 << 20

  let hasIdentity: Bool
  private let context: NIOSSLContext
  /// Java trusts every certificate of a store, and BoringSSL only chains that end in a root. nil: the store has only roots.
  private var verifier: ServerVerifier?

  init(_ reader: inout PropertyReader, security: PropertyReader.Value) throws(KafkaClientError) {
    var tls = TLSConfiguration.makeClientConfiguration()
    tls.minimumTLSVersion = .tlsv12
    if let algorithm = try reader.take("ssl.endpoint.identification.algorithm", allowsEmpty: true) {
      switch algorithm.text.lowercased() {
      case "https": break
      case "", "none": tls.certificateVerification = .noHostnameVerification
      default:
        throw algorithm.refused(
          "\(algorithm.shown) is unknown: write https, or nothing to skip the check of host names")
      }
    }
    // A store's first bytes tell its type, and Java too reads a JKS file that is declared as PKCS12.
    _ = (try reader.take("ssl.truststore.type"), try reader.take("ssl.keystore.type"))
    if let roots = try Self.trustRoots(&reader) { tls.trustRoots = roots }
    if case .certificates(let store)? = tls.trustRoots {
      let trusted = store.compactMap(Self.parsed)
      if trusted.contains(where: { $0.issuer != $0.subject }) {
        verifier = ServerVerifier(authorities: trusted, name: nil)
      }
    }
    let identity = try Self.identity(&reader)
    if let identity {
      (tls.certificateChain, tls.privateKey) = (identity.chain.map { .certificate($0) }, .privateKey(identity.key))
    }
    hasIdentity = identity != nil
    do { context = try NIOSSLContext(configuration: tls) } catch {
      throw (identity?.source ?? security).refused(
        "TLS cannot be set up (\(error)): check that the key belongs to the first certificate")
    }
  }

  /// NIOSSL checks the broker's name in both cases.
  func handler(serverName: String?) throws -> NIOSSLClientHandler {
    guard let verifier else { return try NIOSSLClientHandler(context: context, serverHostname: serverName) }
    return try NIOSSLClientHandler(context: context, serverHostname: serverName) { shown, verdict in
      let chain = shown.prefix(CertificateVerifier.maximumChain).map(Self.parsed)
      // BoringSSL has authenticated the first one, so no other may take its place.
      guard case _?? = chain.first else { return verdict.succeed(.failed) }
      verdict.completeWithTask {
        (try? await verifier.verify(chain.compactMap(\.self), now: .now)) == nil ? .failed : .certificateVerified
      }
    }
  }

  private static func parsed(_ certificate: NIOSSLCertificate) -> Certificate? {
    try? Certificate(derEncoded: certificate.toDERBytes())
  }

  private static func trustRoots(_ reader: inout PropertyReader) throws(KafkaClientError) -> NIOSSLTrustRoots? {
    let source = try reader.take(
      "ssl.truststore.certificates", "ssl.truststore.location", "ssl.ca.pem", "ssl.ca.location")
    // "probe" is librdkafka's word for the system's authorities.
    guard let source, source.text != "probe" else { return nil }
    if source.key == "ssl.ca.location", (try? SmallFile.names(in: source.text)) != nil { return .file(source.text) }
    let password = try reader.take("ssl.truststore.password")?.text
    let store = try open(source, password: password, keyPassword: nil, wantsKey: false)
    guard !store.certificates.isEmpty else {
      throw source.refused("it has no certificate: give that of the authority which signed the brokers' certificates")
    }
    return .certificates(store.certificates)
  }

  private static func identity(
    _ reader: inout PropertyReader
  ) throws(KafkaClientError) -> (chain: [NIOSSLCertificate], key: NIOSSLPrivateKey, source: PropertyReader.Value)? {
    let chainSource = try reader.take(
      "ssl.keystore.certificate.chain", "ssl.certificate.pem", "ssl.certificate.location")
    let keySource = try reader.take("ssl.keystore.key", "ssl.keystore.location", "ssl.key.pem", "ssl.key.location")
    guard let source = keySource ?? chainSource else { return nil }
    let password = try reader.take("ssl.keystore.password")?.text
    let keyPassword = try reader.take("ssl.key.password")?.text ?? password
    var store = try open(source, password: password, keyPassword: keyPassword, wantsKey: true)
    guard let key = store.key else {
      throw source.refused(
        "it has no private key: name one in ssl.keystore.location, ssl.keystore.key or ssl.key.location")
    }
    if let chainSource {
      store.certificates = try open(chainSource, password: password, keyPassword: nil, wantsKey: false).certificates
    }
    guard !store.certificates.isEmpty else {
      throw (chainSource ?? source).refused(
        "the key has no certificate: name it in ssl.keystore.certificate.chain or ssl.certificate.location")
    }
    return (store.certificates, key, source)
  }

  private static func open(
    _ source: PropertyReader.Value, password: String?, keyPassword: String?, wantsKey: Bool
  ) throws(KafkaClientError) -> KeyStore {
    var bytes = Array(source.text.utf8)
    let isFile = source.key.hasSuffix(".location")
    if isFile {
      guard source.text.firstRange(of: "-----BEGIN") == nil else {
        throw source.refused("it takes a path: put PEM text in a file, and name that")
      }
      do { bytes = try SmallFile.read(source.text, limit: maximumStoreBytes) } catch {
        throw source.refused("\(error); correct the path, which counts from the working directory")
      }
    }
    do { return try KeyStore(bytes, password: password, keyPassword: keyPassword, wantsKey: wantsKey) } catch {
      let path = source.text.shellWord
      switch error {
      case .password:
        let key = wantsKey ? "ssl.keystore.password" : "ssl.truststore.password"
        throw source.refused("the store's password is wrong or missing, or the file is damaged: correct \(key)")
      case .keyPassword:
        throw source.refused("the private key cannot be read: if it is encrypted, correct ssl.key.password")
      case .keyEncryption:
        throw source.refused(
          "with a password that is not ASCII, only keys encrypted with PBKDF2 and AES can be read: write the key to a PEM file, and run `openssl pkcs8 -topk8 -v2 aes-256-cbc` on it"
        )
      case .severalKeys where isFile:
        throw source.refused(
          "it has several keys: run `keytool -importkeystore -srckeystore \(path) -srcalias ALIAS -destkeystore one.p12`, and name one.p12"
        )
      case .oldPKCS12 where isFile:
        throw source.refused(
          "its encryption is not supported: run `openssl pkcs12 -legacy -in \(path) \(wantsKey ? "-nodes" : "-nokeys") -out store.pem`, and name store.pem"
        )
      case .jceks where isFile:
        throw source.refused(
          "JCEKS is not supported: run `keytool -importkeystore -srckeystore \(path) -srcstoretype JCEKS -destkeystore store.jks -deststoretype JKS`, and name store.jks"
        )
      default:
        throw source.refused(
          isFile
            ? "\(path) is damaged, or not PEM, PKCS12 or JKS: if Java reads it, run `keytool -importkeystore -srckeystore \(path) -destkeystore store.jks -deststoretype JKS`, and name store.jks"
            : "it is not whole PEM text: end each line but the last with a backslash")
      }
    }
  }
}
