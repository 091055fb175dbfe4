import JWTKit

/// The public keys of an issuer, ready to verify.
struct SigningKeys: Sendable {
  private struct Key {
    var id: String?
    var verifiers: [SignatureAlgorithm: any JWTAlgorithm] = [:]
  }

  private var keys: [Key] = []
  /// Keys that cannot be used, each with the reason.
  private(set) var ignored: [String] = []

  init() {}

  init(_ set: KeySet) async {
    ignored = set.ignored
    for (label, entry) in set.entries {
      do {
        var key = Key(id: entry.kid)
        for algorithm in entry.algorithms {
          key.verifiers[algorithm] = try await JWTKeyCollection().add(jwk: entry.key(for: algorithm)).getKey()
        }
        keys.append(key)
      } catch {
        ignored.append("\(label) is invalid\(entry.kty == "RSA" ? ", or has fewer than 2048 bits" : "")")
      }
    }
  }

  var count: Int { keys.count }

  /// Whether a token with this ID has a key here. One without an ID, token or key, goes with any.
  func has(_ id: String?) -> Bool { !keys(for: id).isEmpty }

  private func keys(for id: String?) -> [Key] { keys.filter { id == nil || $0.id == nil || $0.id == id } }

  func verify(_ token: SignedToken) throws(TokenRefusal) {
    guard has(token.keyID) else {
      throw TokenRefusal(
        .unknownKey, "the issuer has no usable key\(token.keyID.map { " with the token's ID \($0.quoted)" } ?? "s")")
    }
    let verifiers = keys(for: token.keyID).compactMap { $0.verifiers[token.algorithm] }
    guard !verifiers.isEmpty else {
      throw TokenRefusal(.algorithm, "the token's key is not for its algorithm \(token.algorithm.rawValue)")
    }
    // Or one request could cost a verification for every key.
    guard token.keyID != nil || verifiers.count == 1 else {
      throw TokenRefusal(.unknownKey, "the token has no key ID (\"kid\"), and the issuer has several keys")
    }
    guard verifiers.contains(where: { (try? $0.verify(token.signature, signs: token.signed)) == true }) else {
      throw TokenRefusal(.signature, "the token's signature is wrong")
    }
  }
}
