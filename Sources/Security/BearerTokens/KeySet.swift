import Basics
import FoundationEssentials
import JWTKit

/// Why the keys could not be had.
package struct KeysError: Error, Hashable, CustomStringConvertible {
  package let description: String

  package init(description: String) { self.description = description }
}

/// The entries of a JSON Web Key Set (RFC 7517) that are meant for signatures.
///
/// jwt-kit's `JWKS` is not used: one key of a kind that it does not know fails the whole set, and RFC 7517 §5 says to ignore those.
struct KeySet {
  /// Issuers publish two to ten.
  static let maximumKeys = 100

  struct Entry: Decodable {
    var kty: String
    var kid: String?
    var use: String?
    var keyOperations: [String]?
    var alg: String?
    var crv: String?
    var n: String?
    var e: String?
    var x: String?
    var y: String?
    var d: String?

    enum CodingKeys: String, CodingKey {
      case kty, kid, use, alg, crv, n, e, x, y, d
      case keyOperations = "key_ops"
    }

    /// Those that suit its type and curve, unless it names one.
    var algorithms: [SignatureAlgorithm] {
      let suitable: [SignatureAlgorithm] =
        switch (kty, crv) {
        case ("RSA", _): [.rs256, .rs384, .rs512, .ps256, .ps384, .ps512]
        case ("EC", "P-256"): [.es256]
        case ("EC", "P-384"): [.es384]
        case ("EC", "P-521"): [.es512]
        case ("OKP", "Ed25519"): [.edDSA, .ed25519]
        default: []
        }
      return suitable.filter { alg == nil || alg == $0.rawValue }
    }

    func key(for algorithm: SignatureAlgorithm) -> JWK {
      let (name, id) = (JWK.Algorithm(rawValue: algorithm.rawValue), JWKIdentifier(string: algorithm.rawValue))
      return switch kty {
      case "RSA": .rsa(name, identifier: id, modulus: n, exponent: e)
      case "EC": .ecdsa(name, identifier: id, x: x, y: y, curve: nil)
      // jwt-kit knows Ed25519 only by its older name.
      default: .octetKeyPair(.eddsa, identifier: id, x: x, y: nil, curve: .ed25519)
      }
    }
  }

  private struct Document: Decodable {
    struct Item: Decodable {
      let entry: Entry?

      init(from decoder: any Decoder) { entry = try? Entry(from: decoder) }
    }

    var keys: [Item]
  }

  private(set) var entries: [(label: String, entry: Entry)] = []
  /// Keys that cannot be used, each with the reason.
  private(set) var ignored: [String] = []

  init(_ json: [UInt8]) throws(KeysError) {
    guard let items = try? CheckedJSON.decode(Document.self, from: Data(json)).keys else {
      throw KeysError(
        description: "this is not a JWKS, which is a JSON object with an array \"keys\"; "
          + "an OpenID provider names its own as \"jwks_uri\" in /.well-known/openid-configuration")
    }
    guard items.count <= Self.maximumKeys else {
      throw KeysError(description: "there are \(items.count) keys; at most \(Self.maximumKeys) are allowed")
    }
    for (index, item) in items.enumerated() {
      let label = "key \(item.entry?.kid?.quoted ?? "\(index + 1)")"
      guard let entry = item.entry else {
        ignored.append("\(label) has no \"kty\", or a member of the wrong type")
        continue
      }
      // Keys for encryption are usual, and not worth a word.
      guard entry.use == nil || entry.use == "sig" else { continue }
      if entry.d != nil {
        ignored.append("\(label) is a private key")
      } else if entry.keyOperations?.contains("verify") == false {
        ignored.append("\(label) has \"key_ops\" without \"verify\"")
      } else if entry.algorithms.isEmpty {
        ignored.append("\(label) has a type, curve or algorithm that is not supported")
      } else {
        entries.append((label, entry))
      }
    }
  }
}
