import Certificates
import Crypto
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
    let hash: ScramHash = login.mechanism == .scramSHA256 ? .sha256 : .sha512
    let fields = challenge.split(separator: ",")
    guard fields.count >= 3, fields[0].hasPrefix("r=" + nonce), fields[1].hasPrefix("s="), fields[2].hasPrefix("i="),
      let salt = Data(base64Encoded: String(fields[1].dropFirst(2))), !salt.isEmpty,
      let rounds = Int(fields[2].dropFirst(2)), Self.iterations ~= rounds,
      let salted = try? hash.saltedPassword(Array(login.password.utf8), salt: Array(salt), iterations: rounds)
    else { return nil }
    // "biws" is "n,," in base64: no channel binding.
    let final = "c=biws,\(fields[0])"
    let transcript = Array("\(bare),\(challenge),\(final)".utf8)
    let keys = hash.keys(saltedPassword: salted)
    let proof = zip(keys.client, hash.sign(transcript, with: keys.stored)).map { $0 ^ $1 }
    let signature = Data(hash.sign(transcript, with: keys.server))
    return ("\(final),p=\(Data(proof).base64EncodedString())", "v=\(signature.base64EncodedString())")
  }
}
