import Authorization
import BearerTokens
import Certificates
import FoundationEssentials
import LogFormat
import NIOCore
import ReplicatedState

/// The server's side of one login: PLAIN (RFC 4616), SCRAM (RFC 5802) or OAUTHBEARER (RFC 7628). A value: tokens in, tokens out.
struct SaslExchange {
  enum Mechanism: String, CaseIterable {
    case plain = "PLAIN"
    case scramSHA256 = "SCRAM-SHA-256"
    case scramSHA512 = "SCRAM-SHA-512"
    case bearer = "OAUTHBEARER"
  }

  enum Step: Equatable {
    case challenge(String)
    case success(KafkaLogin, token: String)
    case failure(String)
    /// This node cannot tell at the moment.
    case tryAgain(String)
    /// Verify this bearer token, and pass the result to ``verified(_:at:)``.
    case verify(String)
    /// Run it: the login is what it returns.
    case check(PasswordCheck)
  }

  /// The state that SCRAM's first round established.
  private struct Challenge {
    var name: String
    /// The GS2 header, which the client repeats under its proof.
    var header: String
    var nonce: String
    var transcript: String
  }

  /// It does not tell which of the two.
  static let wrongCredentials = Step.failure("the user name or the password is wrong")
  private static let usersUnknown = Step.tryAgain("this node does not know the cluster's users yet")
  private static let impersonation = Step.failure(
    "acting as another user is not supported; leave the authorization ID out")

  let mechanism: Mechanism
  /// Who the client says that it is, once a well-formed message has said so.
  private(set) var user: String?
  private let nonce: String
  private var challenge: Challenge?
  /// As whom a client with a bearer token wants to act.
  private var wantedUser: String?
  /// Why its token was refused, which it is told after its next message.
  private var refusal: String?

  /// - Parameter nonce: random, printable, and without commas.
  init(_ mechanism: Mechanism, nonce: String) {
    self.mechanism = mechanism
    self.nonce = nonce
  }

  private var malformed: Step { .failure("this is not a valid message of \(mechanism.rawValue)") }

  mutating func take(_ token: [UInt8], _ accounts: Accounts) -> Step {
    if mechanism == .bearer { return takeBearer(token) }
    let fields = token.split(separator: mechanism == .plain ? 0 : UInt8(ascii: ","), omittingEmptySubsequences: false)
    let texts = fields.compactMap { String(validating: $0, as: UTF8.self) }
    guard texts.count == fields.count else { return malformed }
    if mechanism == .plain { return checkPassword(texts, accounts) }
    guard let challenge else { return makeChallenge(texts, accounts) }
    return checkProof(texts, challenge, accounts)
  }

  private mutating func takeBearer(_ bytes: [UInt8]) -> Step {
    if let refusal { return .failure(refusal) }
    guard let message = BearerMessage(bytes), let token = TokenVerifier.token(inHeader: message.authorization) else {
      return malformed
    }
    wantedUser = message.user
    return .verify(token)
  }

  mutating func verified(_ result: Result<TokenLogin, TokenRefusal>, at now: NIODeadline) -> Step {
    switch result {
    case .success(let login):
      user = login.identity.subject.text
      guard wantedUser.map(Subject.init) ?? login.identity.subject == login.identity.subject else {
        return Self.impersonation
      }
      return .success(KafkaLogin(identity: login.identity, basis: .token(end: now + login.lifetime)), token: "")
    case .failure(let error):
      user = error.user
      if error.isTemporary { return .tryAgain(error.description) }
      refusal = error.description
      return .challenge(BearerMessage.errorChallenge)
    }
  }

  private mutating func checkPassword(_ fields: [String], _ accounts: Accounts) -> Step {
    guard fields.count == 3 else { return malformed }
    user = fields[1]
    guard fields[0].isEmpty || fields[0] == fields[1] else { return Self.impersonation }
    return Self.step(for: fields[1], password: fields[2], accounts)
  }

  static func step(for name: String, password: String, _ accounts: Accounts) -> Step {
    let digest = accounts.file?.digest(of: password.utf8)
    if let user = accounts.file?.users[name], digest?.isSameSecret(as: user.digest) == true {
      return .success(KafkaLogin(identity: user.identity, basis: .file), token: "")
    }
    guard accounts.canTell(of: name) else { return Self.usersUnknown }
    let check = accounts.check(password, of: name)
    return check.candidates.isEmpty || password.isEmpty ? Self.wrongCredentials : .check(check)
  }

  private var scram: ScramMechanism { mechanism == .scramSHA256 ? .sha256 : .sha512 }

  private mutating func makeChallenge(_ fields: [String], _ accounts: Accounts) -> Step {
    guard fields.count >= 4, ["n", "y"].contains(fields[0]), let escaped = fields[2].value(of: "n"),
      let clientNonce = fields[3].value(of: "r")
    else { return malformed }
    let name = escaped.unescapedName
    user = name
    guard fields[1].isEmpty || fields[1].value(of: "a") == escaped else { return Self.impersonation }
    guard accounts.canTell(of: name) else { return Self.usersUnknown }
    // Also for a known user, whose answer would else come sooner.
    let decoy = accounts.decoy(for: name, scram)
    let credential = accounts.scramUser(name, scram)?.credential ?? decoy
    let token = "r=\(clientNonce)\(nonce),s=\(Data(credential.salt).base64EncodedString()),i=\(credential.iterations)"
    challenge = Challenge(
      name: name, header: "\(fields[0]),\(fields[1]),", nonce: clientNonce + nonce,
      transcript: (fields.dropFirst(2) + [token]).joined(separator: ","))
    return .challenge(token)
  }

  private func checkProof(_ fields: [String], _ challenge: Challenge, _ accounts: Accounts) -> Step {
    // librdkafka before 2.6.1 sends its own part of the nonce twice.
    guard fields.count >= 3, fields[0].value(of: "c") == Data(challenge.header.utf8).base64EncodedString(),
      fields[1].value(of: "r")?.hasSuffix(challenge.nonce) == true,
      let proof = fields.last?.value(of: "p").flatMap({ Data(base64Encoded: $0) })
    else { return malformed }
    guard accounts.canTell(of: challenge.name) else { return Self.usersUnknown }
    let transcript = Array(([challenge.transcript] + fields.dropLast()).joined(separator: ",").utf8)
    guard let user = accounts.scramUser(challenge.name, scram),
      let signature = ScramKeys(user.credential).verify(Array(proof), of: transcript, ScramHash(scram))
    else { return Self.wrongCredentials }
    return .success(user.login, token: "v=\(Data(signature).base64EncodedString())")
  }
}

extension String {
  /// Returns the value of an attribute such as `n=alice`.
  func value(of attribute: String) -> String? {
    let length = attribute.utf8.count + 1
    guard utf8.starts(with: "\(attribute)=".utf8), utf8.count > length else { return nil }
    return String(decoding: utf8.dropFirst(length), as: UTF8.self)
  }

  /// The user name from a SCRAM message, with its escapes decoded (RFC 5802 §5.1).
  var unescapedName: String { replacing("=2C", with: ",").replacing("=3D", with: "=") }
}
