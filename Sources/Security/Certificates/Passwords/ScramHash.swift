import Crypto
import CryptoExtras

/// A hash function of SCRAM, and the keys that clients and servers derive with it (RFC 5802 §3).
package enum ScramHash: CaseIterable, Sendable {
  case sha256
  case sha512

  package func digest(of bytes: [UInt8]) -> [UInt8] {
    switch self {
    case .sha256: Array(SHA256.hash(data: bytes))
    case .sha512: Array(SHA512.hash(data: bytes))
    }
  }

  package func sign(_ bytes: [UInt8], with key: [UInt8]) -> [UInt8] {
    switch self {
    case .sha256: Array(HMAC<SHA256>.authenticationCode(for: bytes, using: SymmetricKey(data: key)))
    case .sha512: Array(HMAC<SHA512>.authenticationCode(for: bytes, using: SymmetricKey(data: key)))
    }
  }

  /// Like Kafka, this does not normalize the password. The caller bounds `iterations`.
  package func saltedPassword(_ password: [UInt8], salt: [UInt8], iterations: Int) throws -> [UInt8] {
    try KDF.Insecure.PBKDF2.deriveKey(
      from: password, salt: salt, using: self == .sha256 ? .sha256 : .sha512,
      outputByteCount: self == .sha256 ? SHA256.byteCount : SHA512.byteCount, unsafeUncheckedRounds: iterations
    ).withUnsafeBytes { Array($0) }
  }

  /// A server must not keep the client key, which is enough to log in.
  package func keys(saltedPassword salted: [UInt8]) -> (client: [UInt8], stored: [UInt8], server: [UInt8]) {
    let client = sign(Array("Client Key".utf8), with: salted)
    return (client, digest(of: client), sign(Array("Server Key".utf8), with: salted))
  }
}
