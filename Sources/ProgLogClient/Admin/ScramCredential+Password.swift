import Crypto
import CryptoExtras
import FoundationEssentials
package import ProgLogAPI

extension Proglog_Admin_V1_ScramCredential {
  /// Twice what NIST SP 800-132 asks for.
  private static let saltBytes = 32

  /// Derives the keys from a password (RFC 5802 §3), so that no server sees it. Like Kafka, it does not normalize the password.
  ///
  /// - Parameter salt: nil: a random one.
  package init(password: [UInt8], _ mechanism: Mechanism, iterations: Int, salt: [UInt8]? = nil) throws {
    self.init()
    (self.mechanism, self.iterations) = (mechanism, UInt32(clamping: iterations))
    self.salt = Data(salt ?? (0..<Self.saltBytes).map { _ in UInt8.random(in: 0 ... .max) })
    if mechanism == .sha512 {
      try self.derive(from: password, SHA512.self, .sha512)
    } else {
      try self.derive(from: password, SHA256.self, .sha256)
    }
  }

  private mutating func derive<Hash: HashFunction>(
    from password: [UInt8], _: Hash.Type, _ function: KDF.Insecure.PBKDF2.HashFunction
  ) throws {
    let salted = try KDF.Insecure.PBKDF2.deriveKey(
      from: password, salt: self.salt, using: function, outputByteCount: Hash.Digest.byteCount,
      unsafeUncheckedRounds: Int(self.iterations))
    func key(_ label: String) -> Data { Data(HMAC<Hash>.authenticationCode(for: Array(label.utf8), using: salted)) }
    self.storedKey = Data(Hash.hash(data: key("Client Key")))
    self.serverKey = key("Server Key")
  }
}
