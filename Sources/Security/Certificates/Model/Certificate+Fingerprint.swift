import Basics
import Crypto
import SwiftASN1
package import X509

extension Certificate {
  /// SHA-256 of its DER in lower-case hexadecimal, as `openssl x509 -fingerprint -sha256` without colons.
  package var fingerprint: String {
    // A certificate that was parsed can always be serialized.
    (try? derBytes).map { SHA256.hash(data: $0).hexadecimal } ?? ""
  }

  /// By the signature: names can be alike.
  package func hasSigned(_ other: Certificate) -> Bool {
    subject == other.issuer && publicKey.isValidSignature(other.signature, for: other)
  }
}

extension Certificate {
  var derBytes: [UInt8] {
    get throws {
      var serializer = DER.Serializer()
      try serializer.serialize(self)
      return serializer.serializedBytes
    }
  }
}
