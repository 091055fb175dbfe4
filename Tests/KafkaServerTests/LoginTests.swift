import Authorization
import Certificates
import Foundation
import NIOCore
import Testing

@testable import BearerTokens
@testable import ConfigFiles
@testable import KafkaServer

@Suite struct LoginTests {
  private static func users(_ text: String = "users:\n  ann: 007\n  \"a,b=c\": \"pass word\"\n") throws -> PasswordUsers
  {
    try PasswordUsers(bytes: Array(text.utf8), secret: [1])
  }

  private static func accounts() throws -> Accounts { Accounts(file: try users()) }

  private static func name(_ step: SaslExchange.Step) -> String? {
    if case .success(let login, _) = step { login.identity.subject.text } else { nil }
  }

  @Test(arguments: [
    ("\0ann\0007", true), ("ann\0ann\0007", true), ("\0ann\07", false), ("\0ann\0", false), ("\0bob\0007", false),
    ("root\0ann\0007", false), ("\0ann\0007\0", false), ("", false),
  ])
  func `PLAIN takes the user's own password and nothing else`(token: String, isRight: Bool) throws {
    var exchange = SaslExchange(.plain, nonce: "n")
    #expect(Self.name(exchange.take(Array(token.utf8), try Self.accounts())) == (isRight ? "ann" : nil))
  }

  @Test func `A user of the file is found by the bytes of its name`() throws {
    let file = try Self.users("users: {zo\u{EB}: secret}")
    #expect(file.users["zo\u{EB}"] != nil && file.users["zoe\u{308}"] == nil)
  }

  @Test func `SCRAM's keys are those of the example in RFC 7677`() throws {
    func bytes(_ base64: String) throws -> [UInt8] { Array(try #require(Data(base64Encoded: base64))) }
    let (salt, nonce) = ("W22ZaJ0SNY7soEsUEjb6gQ==", "rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0")
    let keys = ScramKeys(password: Array("pencil".utf8), salt: try bytes(salt), .sha256)
    let transcript = Array("n=user,r=rOprNGfwEbeRWgbNEkqO,r=\(nonce),s=\(salt),i=4096,c=biws,r=\(nonce)".utf8)
    let proof = try bytes("dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ=")
    #expect(try keys.verify(proof, of: transcript, .sha256) == bytes("6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4="))
    for wrong in [[], proof + [0], proof.reversed()] { #expect(keys.verify(wrong, of: transcript, .sha256) == nil) }
  }

  @Test func `A proof counts for one login only`() throws {
    let (users, hash, first) = (try Self.users(), ScramHash.sha512, "n=a=2Cb=3Dc,r=client")
    let salt = users.salt(of: "a,b=c")
    let challenge = "r=clientone,s=\(Data(salt).base64EncodedString()),i=4096"
    let key = try hash.sign(
      Array("Client Key".utf8), with: hash.saltedPassword(Array("pass word".utf8), salt: salt, iterations: 4096))
    let signature = hash.sign(Array("\(first),\(challenge),c=biws,r=clientone".utf8), with: hash.digest(of: key))
    let proof = Data(zip(key, signature).map { $0 ^ $1 }).base64EncodedString()
    for (nonce, expected) in [("one", "a,b=c"), ("two", nil)] {
      var exchange = SaslExchange(.scramSHA512, nonce: nonce)
      _ = exchange.take(Array("n,,\(first)".utf8), Accounts(file: users))
      #expect(
        Self.name(exchange.take(Array("c=biws,r=client\(nonce),p=\(proof)".utf8), Accounts(file: users))) == expected)
    }
  }

  @Test func `An unknown user is challenged like any other`() throws {
    var (one, other) = (SaslExchange(.scramSHA256, nonce: "n"), SaslExchange(.scramSHA256, nonce: "n"))
    let token = Array("n,,n=ann,r=c".utf8)
    #expect(try one.take(token, Self.accounts()) == other.take(token, Accounts(file: Self.users("users:"))))
  }

  @Test(arguments: [
    ("n,,|auth=Bearer t||", true), ("y,a=a=2Cb,|host=h|auth=bearer t|x=y||", true), ("n,,|auth=Bearer t|", false),
    ("n,,|auth=Basic t||", false), ("n,,|auth=Bearer t|auth=Bearer u||", false), ("p=x,,|auth=Bearer t||", false),
    ("n,ann,|auth=Bearer t||", false), ("n,,|x=y||", false), ("|", false), ("", false),
  ])
  func `OAUTHBEARER finds the token in a valid message`(message: String, isValid: Bool) throws {
    var exchange = SaslExchange(.bearer, nonce: "n")
    let step = exchange.take(Array(message.replacing("|", with: "\u{1}").utf8), try Self.accounts())
    #expect(step == (isValid ? .verify("t") : .failure("this is not a valid message of OAUTHBEARER")))
  }

  @Test(arguments: [("", "ann"), ("a=ann", "ann"), ("a=root", nil)])
  func `A token logs in its own user only`(wanted: String, expected: String?) throws {
    var exchange = SaslExchange(.bearer, nonce: "n")
    _ = exchange.take(Array("n,\(wanted),\u{1}auth=Bearer t\u{1}\u{1}".utf8), try Self.accounts())
    let login = TokenLogin(
      identity: try #require(Identity(subject: Subject("ann"), profile: .client)), lifetime: .seconds(1))
    #expect(Self.name(exchange.verified(.success(login), at: .uptimeNanoseconds(0))) == expected)
  }

  @Test func `A refused token is challenged, and no second one is taken`() throws {
    var exchange = SaslExchange(.bearer, nonce: "n")
    let (message, now) = (Array("n,,\u{1}auth=Bearer t\u{1}\u{1}".utf8), NIODeadline.uptimeNanoseconds(0))
    #expect(exchange.verified(.failure(TokenRefusal(.unavailable, "later")), at: now) == .tryAgain("later"))
    #expect(
      exchange.verified(.failure(TokenRefusal(.time, "old")), at: now) == .challenge(#"{"status":"invalid_token"}"#))
    #expect(try exchange.take(message, Self.accounts()) == .failure("old"))
  }

  @Test func `The file may have a BOM and CRLF, or be UTF-16`() throws {
    let text = "\u{FEFF}users:\r\n  ann: secret\r\n"
    for bytes in [Array(text.utf8), Array(try #require(text.data(using: .utf16LittleEndian)))] {
      #expect(try PasswordUsers(bytes: bytes, secret: [1]) == Self.users("users: {ann: secret}"))
    }
  }

  @Test(arguments: [
    "ann: hunter2", "users:\n  ann:hunter2", "users: {ann:hunter2}", "users:\n  ann: [hunter2]",
    "users:\n  ann: *hunter2",
  ])
  func `A wrong file is refused by line, without showing a password`(text: String) throws {
    let error = try #require(throws: EditedFileError.self) { try Self.users(text) }
    #expect(error.description.hasPrefix("line ") && !error.description.contains("hunter2"))
  }
}
