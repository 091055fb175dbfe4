import Certificates
import Crypto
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
    let salted: [UInt8]
    do {
      salted = try hash.saltedPassword(password, salt: salt, iterations: iterations)
    } catch { preconditionFailure("PBKDF2 with valid parameters failed: \(error)") }
    self.init(saltedPassword: salted, hash)
  }

  init(saltedPassword salted: [UInt8], _ hash: ScramHash) {
    let keys = hash.keys(saltedPassword: salted)
    stored = keys.stored
    server = keys.server
  }

  /// - Returns: the server's own signature; nil if the proof is wrong.
  func verify(_ proof: [UInt8], of transcript: [UInt8], _ hash: ScramHash) -> [UInt8]? {
    let clientKey = zip(proof, hash.sign(transcript, with: stored)).map { $0 ^ $1 }
    guard proof.count == stored.count, hash.digest(of: clientKey).isSameSecret(as: stored) else { return nil }
    return hash.sign(transcript, with: server)
  }
}

extension ScramHash {
  init(_ mechanism: ScramMechanism) { self = mechanism == .sha256 ? .sha256 : .sha512 }
}

extension [UInt8] {
  /// Compares in constant time.
  func isSameSecret(as other: [UInt8]) -> Bool { SymmetricKey(data: self) == SymmetricKey(data: other) }
}
