import Certificates
package import ProgLogAPI

#if canImport(FoundationEssentials)
import FoundationEssentials
#else
import Foundation
#endif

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
    let hash: ScramHash = mechanism == .sha512 ? .sha512 : .sha256
    let salted = try hash.saltedPassword(password, salt: Array(self.salt), iterations: Int(self.iterations))
    let keys = hash.keys(saltedPassword: salted)
    self.storedKey = Data(keys.stored)
    self.serverKey = Data(keys.server)
  }
}
