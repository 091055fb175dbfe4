import Crypto
import CryptoExtras
import Foundation

/// A key of an identity provider. It signs with swift-crypto alone, so that the tests do not rest on the library under test.
struct TestIssuer: Sendable {
  static let now = 1_800_000_000.0
  static let claims = ["iss": #""https://idp""#, "aud": #""log""#, "sub": #""ann""#, "exp": "1800000060"]

  let algorithm: String
  let id: String
  /// The members of its JWK beside `kid`.
  private let members: [String: String]
  private let sign: @Sendable (Data) throws -> Data

  init(_ algorithm: String = "ES256", id: String = "a", bits: Int = 2048) throws {
    func point(_ curve: String, _ raw: Data) -> [String: String] {
      ["kty": "EC", "crv": curve, "x": raw.prefix(raw.count / 2).base64URL, "y": raw.suffix(raw.count / 2).base64URL]
    }
    (self.algorithm, self.id) = (algorithm, id)
    switch algorithm {
    case "ES256":
      let key = P256.Signing.PrivateKey()
      (members, sign) = (
        point("P-256", key.publicKey.rawRepresentation), { try key.signature(for: $0).rawRepresentation }
      )
    case "ES384":
      let key = P384.Signing.PrivateKey()
      (members, sign) = (
        point("P-384", key.publicKey.rawRepresentation), { try key.signature(for: $0).rawRepresentation }
      )
    case "ES512":
      let key = P521.Signing.PrivateKey()
      (members, sign) = (
        point("P-521", key.publicKey.rawRepresentation), { try key.signature(for: $0).rawRepresentation }
      )
    case "EdDSA", "Ed25519":
      let key = Curve25519.Signing.PrivateKey()
      members = ["kty": "OKP", "crv": "Ed25519", "x": key.publicKey.rawRepresentation.base64URL]
      sign = { try key.signature(for: $0) }
    default:
      let key = try _RSA.Signing.PrivateKey(unsafeKeySize: .init(bitCount: bits))
      let numbers = try key.publicKey.getKeyPrimitives()
      members = ["kty": "RSA", "n": numbers.modulus.base64URL, "e": numbers.publicExponent.base64URL]
      sign = { data in
        let padding: _RSA.Signing.Padding = algorithm.hasPrefix("PS") ? .PSS : .insecurePKCS1v1_5
        return algorithm.hasSuffix("512")
          ? try key.signature(for: SHA512.hash(data: data), padding: padding).rawRepresentation
          : try key.signature(for: SHA256.hash(data: data), padding: padding).rawRepresentation
      }
    }
  }

  func key(_ more: [String: String] = [:]) -> String {
    Self.object(members.merging(["kid": id]) { $1 }.mapValues { "\"\($0)\"" }, more)
  }

  static func set(_ keys: String...) -> [UInt8] { Array(#"{"keys":[\#(keys.joined(separator: ","))]}"#.utf8) }

  /// - Parameters:
  ///   - claims: members as JSON, in place of the usual ones. An empty one is left out.
  ///   - header: the same.
  func token(_ claims: [String: String] = [:], header: [String: String] = [:]) throws -> String {
    let parts = [
      Self.object(["alg": "\"\(algorithm)\"", "kid": "\"\(id)\""], header), Self.object(Self.claims, claims),
    ]
    let signed = parts.map { Data($0.utf8).base64URL }.joined(separator: ".")
    return "\(signed).\(try sign(Data(signed.utf8)).base64URL)"
  }

  private static func object(_ usual: [String: String], _ changes: [String: String]) -> String {
    "{\(usual.merging(changes) { $1 }.filter { !$1.isEmpty }.map { "\"\($0)\":\($1)" }.joined(separator: ","))}"
  }
}

extension Data {
  var base64URL: String {
    base64EncodedString().replacing("+", with: "-").replacing("/", with: "_").replacing("=", with: "")
  }
}
