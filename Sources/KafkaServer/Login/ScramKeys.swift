import Crypto
import CryptoExtras
import LogFormat
import ReplicatedState

/// The keys that a server needs for SCRAM (RFC 5802 §3).
struct ScramKeys: Hashable, Sendable {
  /// Kafka's default, and the least that its clients accept.
  static let iterations = 4096

  let stored: [UInt8]
  let server: [UInt8]

  init(_ credential: ScramCredential) { (stored, server) = (credential.storedKey, credential.serverKey) }

  init(password: [UInt8], salt: [UInt8], iterations: Int = iterations, _ hash: ScramHash) {
    self.init(saltedPassword: hash.derive(password, salt: salt, iterations: iterations), hash)
  }

  init(saltedPassword salted: [UInt8], _ hash: ScramHash) {
    stored = hash.digest(of: hash.sign(Array("Client Key".utf8), with: salted))
    server = hash.sign(Array("Server Key".utf8), with: salted)
  }

  /// - Returns: the server's own signature; nil if the proof is wrong.
  func verify(_ proof: [UInt8], of transcript: [UInt8], _ hash: ScramHash) -> [UInt8]? {
    let clientKey = zip(proof, hash.sign(transcript, with: stored)).map { $0 ^ $1 }
    guard proof.count == stored.count, hash.digest(of: clientKey).isSameSecret(as: stored) else { return nil }
    return hash.sign(transcript, with: server)
  }
}

enum ScramHash: CaseIterable, Sendable {
  case sha256
  case sha512

  init(_ mechanism: ScramMechanism) { self = mechanism == .sha256 ? .sha256 : .sha512 }

  func digest(of bytes: [UInt8]) -> [UInt8] {
    switch self {
    case .sha256: Array(SHA256.hash(data: bytes))
    case .sha512: Array(SHA512.hash(data: bytes))
    }
  }

  func sign(_ bytes: [UInt8], with key: [UInt8]) -> [UInt8] {
    switch self {
    case .sha256: Array(HMAC<SHA256>.authenticationCode(for: bytes, using: SymmetricKey(data: key)))
    case .sha512: Array(HMAC<SHA512>.authenticationCode(for: bytes, using: SymmetricKey(data: key)))
    }
  }

  func derive(_ password: [UInt8], salt: [UInt8], iterations: Int) -> [UInt8] {
    do {
      return try KDF.Insecure.PBKDF2.deriveKey(
        from: password, salt: salt, using: self == .sha256 ? .sha256 : .sha512,
        outputByteCount: self == .sha256 ? SHA256.byteCount : SHA512.byteCount,
        unsafeUncheckedRounds: iterations
      ).withUnsafeBytes { Array($0) }
    } catch { preconditionFailure("PBKDF2 with valid parameters failed: \(error)") }
  }
}

extension [UInt8] {
  /// Compares in constant time.
  func isSameSecret(as other: [UInt8]) -> Bool { SymmetricKey(data: self) == SymmetricKey(data: other) }
}
