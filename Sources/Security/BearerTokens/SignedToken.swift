import Basics
import FoundationEssentials

/// The signature algorithms of RFC 7518, RFC 8037 and RFC 9864 that have public keys. With the others, whoever can verify can also sign.
enum SignatureAlgorithm: String, CaseIterable, Sendable {
  case rs256 = "RS256"
  case rs384 = "RS384"
  case rs512 = "RS512"
  case ps256 = "PS256"
  case ps384 = "PS384"
  case ps512 = "PS512"
  case es256 = "ES256"
  case es384 = "ES384"
  case es512 = "ES512"
  case edDSA = "EdDSA"
  case ed25519 = "Ed25519"
}

/// A JSON Web Token (RFC 7519) in its parts. Nothing in it is verified yet.
///
/// jwt-kit's own `verify` is not used: it falls back to the first key for an unknown key ID, and ignores `crit`.
struct SignedToken {
  private struct Header: Decodable {
    var alg: String
    var kid: String?
    var crit: [String]?
  }

  let algorithm: SignatureAlgorithm
  let keyID: String?
  let claims: Claims
  /// The bytes that the signature covers.
  let signed: [UInt8]
  let signature: Data

  init(_ text: String) throws(TokenRefusal) {
    let bytes = Array(text.utf8)
    guard bytes.count <= TokenVerifier.maximumTokenBytes else {
      throw TokenRefusal(
        .malformed, "the token has \(bytes.count) bytes; at most \(TokenVerifier.maximumTokenBytes) are allowed")
    }
    let parts = bytes.split(separator: UInt8(ascii: "."), maxSplits: 3, omittingEmptySubsequences: false)
    let decoded = parts.compactMap(Self.decodeBase64URL)
    guard parts.count == 3, decoded.count == 3 else {
      throw TokenRefusal(.malformed, "the token is not a signed JWT, which has three parts of Base64url between dots")
    }
    let header = try Self.decode(Header.self, decoded[0], "header")
    guard header.crit == nil else {
      throw TokenRefusal(.malformed, "the token's header demands extensions (\"crit\"), and none is supported")
    }
    guard let algorithm = SignatureAlgorithm(rawValue: header.alg) else {
      let known = SignatureAlgorithm.allCases.map(\.rawValue).joined(separator: ", ")
      throw TokenRefusal(.algorithm, "the token's algorithm \(header.alg.quoted) is not accepted; use one of \(known)")
    }
    self.algorithm = algorithm
    keyID = header.kid
    claims = try Self.decode(Claims.self, decoded[1], "payload")
    signed = Array(bytes[..<parts[1].endIndex])
    signature = decoded[2]
  }

  private static func decode<Value: Decodable>(
    _ type: Value.Type, _ json: Data, _ part: String
  ) throws(TokenRefusal) -> Value {
    do { return try CheckedJSON.decode(type, from: json) } catch {
      let field = (error as? DecodingError)?.field
      throw TokenRefusal(
        .malformed,
        field.map { "\($0.quoted) in the token's \(part) is missing or has the wrong type" }
          ?? "the token's \(part) is not a JSON object")
    }
  }

  /// RFC 7515, appendix C.
  private static func decodeBase64URL(_ text: ArraySlice<UInt8>) -> Data? {
    guard !text.contains(where: "+/=".utf8.contains) else { return nil }
    let standard = text.map {
      $0 == UInt8(ascii: "-") ? UInt8(ascii: "+") : $0 == UInt8(ascii: "_") ? UInt8(ascii: "/") : $0
    }
    return Data(base64Encoded: Data(standard + repeatElement(UInt8(ascii: "="), count: (4 - text.count % 4) % 4)))
  }
}

/// A token's claims. Times are in seconds since 1970.
struct Claims: Decodable {
  private struct Name: CodingKey, ExpressibleByStringLiteral {
    var stringValue: String
    var intValue: Int? { nil }

    init(stringValue: String) { self.stringValue = stringValue }
    init(stringLiteral: String) { stringValue = stringLiteral }
    init?(intValue: Int) { nil }
  }

  /// All claims whose values are strings: a setting says which one names the user.
  private(set) var texts: [String: String] = [:]
  let audiences: [String]
  let expiry: Double?
  let notBefore: Double?

  init(from decoder: any Decoder) throws {
    let claims = try decoder.container(keyedBy: Name.self)
    for name in claims.allKeys { texts[name.stringValue] = try? claims.decode(String.self, forKey: name) }
    audiences = try texts["aud"].map { [$0] } ?? claims.decodeIfPresent([String].self, forKey: "aud") ?? []
    expiry = try claims.decodeIfPresent(Double.self, forKey: "exp")
    notBefore = try claims.decodeIfPresent(Double.self, forKey: "nbf")
  }
}

extension DecodingError {
  /// The member of the outermost object that is at fault.
  fileprivate var field: String? {
    switch self {
    case .keyNotFound(let key, _): key.stringValue
    case .typeMismatch(_, let context), .valueNotFound(_, let context), .dataCorrupted(let context):
      context.codingPath.first?.stringValue
    @unknown default: nil
    }
  }
}
