import Basics
import FoundationEssentials
import NIOSSL

/// The certificates and the private key of a PEM, PKCS12 or JKS file.
struct KeyStore {
  enum Problem: Error {
    case malformed
    case password
    case keyPassword
    /// It is not PBES2 with AES, and the password is not ASCII.
    case keyEncryption
    case severalKeys
    case oldPKCS12
    case jceks
  }

  /// With a key, its own comes first.
  var certificates: [NIOSSLCertificate] = []
  var key: NIOSSLPrivateKey?

  init(_ bytes: [UInt8], password: String?, keyPassword: String?, wantsKey: Bool) throws(Problem) {
    do {
      if bytes.starts(with: [0xFE, 0xED, 0xFE, 0xED]) {
        try readJKS(bytes, password: password, keyPassword: keyPassword ?? "", wantsKey: wantsKey)
      } else if bytes.starts(with: [0xCE, 0xCE, 0xCE, 0xCE]) {
        throw Problem.jceks
      } else if let text = try? EditedText(decoding: bytes).text {
        try readPEM(text, keyPassword: keyPassword ?? "", wantsKey: wantsKey)
      } else if let certificate = try? NIOSSLCertificate(bytes: bytes, format: .der) {
        certificates = [certificate]
      } else {
        try readPKCS12(bytes, password: password ?? "", keyPassword: keyPassword ?? "", wantsKey: wantsKey)
      }
    } catch { throw error as? Problem ?? .malformed }
  }

  mutating func setKey(_ label: some StringProtocol, der: some Sequence<UInt8>, password: String) throws {
    if label == "ENCRYPTED PRIVATE KEY", !Self.libraryTakes(password) {
      return try setKey(pem: Self.pem("PRIVATE KEY", Self.decryptKey(Array(der), password: password)), password: "")
    }
    try setKey(pem: Self.pem(label, der), password: password)
  }

  mutating func setKey(pem: String, password: String) throws {
    guard key == nil else { throw Problem.severalKeys }
    let isTaken = Self.libraryTakes(password)
    key = try? NIOSSLPrivateKey(bytes: Array(pem.utf8), format: .pem) { $0(isTaken ? Array(password.utf8) : []) }
    guard key != nil else { throw isTaken ? Problem.keyPassword : .keyEncryption }
  }

  /// NIOSSL converts each byte of a password to a signed one, which stops the process from 128 on.
  private static func libraryTakes(_ password: String) -> Bool { password.utf8.allSatisfy { $0 < 0x80 } }

  static func pem(_ label: some StringProtocol, _ der: some Sequence<UInt8>) -> String {
    let body = Data(der).base64EncodedString(options: [.lineLength64Characters, .endLineWithLineFeed])
    return "-----BEGIN \(label)-----\n\(body)\n-----END \(label)-----\n"
  }

  /// Not BoringSSL's reader, which needs the line ends that a properties file's continued lines have lost.
  private mutating func readPEM(_ text: String, keyPassword: String, wantsKey: Bool) throws {
    guard text.firstRange(of: "-----BEGIN ") != nil else { throw Problem.malformed }
    var rest = text[...]
    while let begin = rest.firstRange(of: "-----BEGIN ") {
      guard let labelEnd = rest[begin.upperBound...].firstRange(of: "-----") else { throw Problem.malformed }
      let label = rest[begin.upperBound..<labelEnd.lowerBound]
      guard let end = rest[labelEnd.upperBound...].firstRange(of: "-----END \(label)-----") else {
        throw Problem.malformed
      }
      let der = Data(base64Encoded: String(rest[labelEnd.upperBound..<end.lowerBound].filter { !$0.isWhitespace }))
      if label.hasSuffix("CERTIFICATE") {
        guard let der, !der.isEmpty else { throw Problem.malformed }
        certificates.append(try NIOSSLCertificate(bytes: Array(der), format: .der))
      } else if wantsKey, label.hasSuffix("PRIVATE KEY") {
        if let der {
          try setKey(label, der: der, password: keyPassword)
        } else {
          // A key in OpenSSL's old encryption has headers, so it is not base64 alone.
          try setKey(pem: "\(rest[begin.lowerBound..<end.upperBound])\n", password: keyPassword)
        }
      }
      rest = rest[end.upperBound...]
    }
  }
}
