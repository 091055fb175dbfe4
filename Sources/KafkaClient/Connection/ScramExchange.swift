import Crypto
import CryptoExtras
import FoundationEssentials

/// The client's side of SCRAM (RFC 5802). Like Kafka, it takes names and passwords as they are, without SASLprep.
struct ScramExchange {
  /// Fewer would make the proof cheap to attack. Kafka allows 16,384 at most; the bound keeps a broker from occupying a core.
  private static let iterations = 4096...1_000_000

  private let login: SaslLogin
  private let nonce: String
  private let bare: String

  init(
    _ login: SaslLogin, nonce: String = SymmetricKey(size: .bits192).withUnsafeBytes { Data($0).base64EncodedString() }
  ) {
    let user = login.user.unicodeScalars.map { $0 == "=" ? "=3D" : $0 == "," ? "=2C" : String($0) }.joined()
    (self.login, self.nonce) = (login, nonce)
    bare = "n=\(user),r=\(nonce)" + (login.isToken ? ",tokenauth=true" : "")
  }

  var first: String { "n,," + bare }

  /// The proof, and the signature that only a broker which knows the password can answer it with. nil: the challenge is not acceptable.
  func answer(_ challenge: String) -> (message: String, signature: String)? {
    login.mechanism == .scramSHA256 ? answer(challenge, SHA256.self, .sha256) : answer(challenge, SHA512.self, .sha512)
  }

  private func answer<Hash: HashFunction>(
    _ challenge: String, _: Hash.Type, _ function: KDF.Insecure.PBKDF2.HashFunction
  ) -> (message: String, signature: String)? {
    let fields = challenge.split(separator: ",")
    guard fields.count >= 3, fields[0].hasPrefix("r=" + nonce), fields[1].hasPrefix("s="), fields[2].hasPrefix("i="),
      let salt = Data(base64Encoded: String(fields[1].dropFirst(2))), !salt.isEmpty,
      let rounds = Int(fields[2].dropFirst(2)), Self.iterations ~= rounds,
      let salted = try? KDF.Insecure.PBKDF2.deriveKey(
        from: Array(login.password.utf8), salt: salt, using: function, outputByteCount: Hash.Digest.byteCount,
        unsafeUncheckedRounds: rounds)
    else { return nil }
    func sign(_ text: String, _ key: SymmetricKey) -> Data {
      Data(HMAC<Hash>.authenticationCode(for: Array(text.utf8), using: key))
    }
    // "biws" is "n,," in base64: no channel binding.
    let final = "c=biws,\(fields[0])"
    let (transcript, clientKey) = ("\(bare),\(challenge),\(final)", sign("Client Key", salted))
    let proof = zip(clientKey, sign(transcript, SymmetricKey(data: Hash.hash(data: clientKey)))).map { $0 ^ $1 }
    let signature = sign(transcript, SymmetricKey(data: sign("Server Key", salted)))
    return ("\(final),p=\(Data(proof).base64EncodedString())", "v=\(signature.base64EncodedString())")
  }
}
