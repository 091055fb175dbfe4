/// By Kafka's numbers.
package enum ScramMechanism: Int8, CaseIterable, Sendable, CustomStringConvertible {
  case sha256 = 1
  case sha512

  package var description: String { self == .sha256 ? "SCRAM-SHA-256" : "SCRAM-SHA-512" }
  /// The length of a key or a salted password.
  package var keyBytes: Int { self == .sha256 ? 32 : 64 }
}

/// The data needed to verify a password (RFC 5802 §3). It does not suffice to log in, but passwords can be guessed
/// against it.
package struct ScramCredential: Hashable, Sendable {
  /// Kafka's bounds. The upper one bounds the work of a login by PLAIN.
  package static let iterations = 4096...16384
  /// Kafka's clients make salts of 16 to 64 bytes.
  package static let maximumSaltBytes = 255
  /// As in the access rules of files.
  package static let maximumUserBytes = 512

  package var salt: [UInt8]
  package var iterations: Int
  package var storedKey: [UInt8]
  package var serverKey: [UInt8]

  package init(salt: [UInt8], iterations: Int, storedKey: [UInt8], serverKey: [UInt8]) {
    (self.salt, self.iterations, self.storedKey, self.serverKey) = (salt, iterations, storedKey, serverKey)
  }

  /// Why it cannot be stored; nil if it can.
  func problem(for mechanism: ScramMechanism) -> String? {
    guard Self.iterations.contains(iterations) else {
      return "\(iterations) iterations are not within \(Self.iterations.lowerBound) to \(Self.iterations.upperBound)"
    }
    guard (1...Self.maximumSaltBytes).contains(salt.count) else {
      return "the salt has \(salt.count) bytes, not 1 to \(Self.maximumSaltBytes)"
    }
    guard storedKey.count == mechanism.keyBytes, serverKey.count == mechanism.keyBytes else {
      return "the keys of \(mechanism) must have \(mechanism.keyBytes) bytes"
    }
    return nil
  }
}

extension ScramCredential: CustomStringConvertible {
  /// Without the keys, so that no log has them.
  package var description: String { "\(iterations) iterations" }
}
