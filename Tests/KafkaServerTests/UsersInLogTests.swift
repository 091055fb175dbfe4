import Authorization
import Certificates
import Foundation
import Testing

@testable import KafkaServer
@testable import ReplicatedState

@Suite struct UsersInLogTests {
  private static let salt = Array("a1b2c3d4e5f6g7h8i9j0k1l2m3".utf8)
  private static let iterations = 5000

  private static func table(_ passwords: [String: String] = ["ann": "log's", "eve": "sesame"]) -> AccessTable {
    var table = AccessTable()
    for (name, password) in passwords {
      let keys = ScramKeys(password: Array(password.utf8), salt: salt, iterations: iterations, .sha512)
      let credential = ScramCredential(
        salt: salt, iterations: iterations, storedKey: keys.stored, serverKey: keys.server)
      _ = table.apply(.credential(user: ExactText(name), .sha512, credential))
    }
    return table
  }

  private static func file(secret: UInt8 = 1) throws -> PasswordUsers {
    try PasswordUsers(bytes: Array("users: {ann: file's}".utf8), secret: [secret])
  }

  private static func plain(_ name: String, _ password: String, _ accounts: Accounts) -> KafkaLogin? {
    var exchange = SaslExchange(.plain, nonce: "n")
    switch exchange.take(Array("\0\(name)\0\(password)".utf8), accounts) {
    case .success(let login, _): return login
    case .check(let check): return check.run()
    default: return nil
    }
  }

  /// As a client does it, with the salt and the iterations of the challenge.
  private static func scram(_ name: String, _ password: String, _ accounts: Accounts) throws -> KafkaLogin? {
    var exchange = SaslExchange(.scramSHA512, nonce: "s")
    guard case .challenge(let challenge) = exchange.take(Array("n,,n=\(name),r=c".utf8), accounts) else { return nil }
    let (hash, fields) = (ScramHash.sha512, challenge.split(separator: ",").map { String($0.dropFirst(2)) })
    let salted = try hash.saltedPassword(
      Array(password.utf8), salt: Array(try #require(Data(base64Encoded: fields[1]))),
      iterations: try #require(Int(fields[2])))
    let key = hash.sign(Array("Client Key".utf8), with: salted)
    let signature = hash.sign(Array("n=\(name),r=c,\(challenge),c=biws,r=cs".utf8), with: hash.digest(of: key))
    let proof = Data(zip(key, signature).map { $0 ^ $1 }).base64EncodedString()
    guard case .success(let login, _) = exchange.take(Array("c=biws,r=cs,p=\(proof)".utf8), accounts) else {
      return nil
    }
    return login
  }

  @Test(arguments: [
    ("eve", "sesame", true), ("eve", "wrong", false), ("bob", "sesame", false), ("bob", "log's", false),
    ("ann", "file's", true), ("ann", "log's", false),
  ])
  func `Users in the log log in beside those of the file, whose names count first`(
    name: String, password: String, isRight: Bool
  ) throws {
    let accounts = Accounts(file: try Self.file(), table: Self.table())
    #expect(Self.plain(name, password, accounts)?.identity.subject.text == (isRight ? name : nil))
    #expect(try Self.scram(name, password, accounts)?.identity.subject.text == (isRight ? name : nil))
  }

  @Test func `Until the table is known, only the file's users are answered`() throws {
    let accounts = Accounts(file: try Self.file(), table: nil)
    #expect(try Self.plain("ann", "file's", accounts) != nil && Self.scram("ann", "file's", accounts) != nil)
    for (mechanism, message) in [(SaslExchange.Mechanism.plain, "\0eve\0sesame"), (.scramSHA512, "n,,n=eve,r=c")] {
      var exchange = SaslExchange(mechanism, nonce: "n")
      #expect(
        exchange.take(Array(message.utf8), accounts) == .tryAgain("this node does not know the cluster's users yet"))
    }
  }

  @Test func `An unknown user has a salt like a real one, on every node`() throws {
    let (one, other) = (Accounts(table: Self.table()), Accounts(file: PasswordUsers(secret: [2]), table: Self.table()))
    let decoy = one.decoy(for: "bob", .sha512)
    #expect(decoy == other.decoy(for: "bob", .sha512) && decoy.salt != one.decoy(for: "bop", .sha512).salt)
    #expect(decoy.iterations == Self.iterations)
    #expect(String(decoding: decoy.salt, as: UTF8.self).wholeMatch(of: /[0-9a-z]{26}/) != nil)
    #expect(one.check("x", of: "bob").candidates.map(\.credential.iterations) == [Self.iterations])
    let both = Accounts(file: try Self.file(), table: Self.table())
    #expect(Set((0..<32).map { both.decoy(for: "\($0)", .sha512).salt.count }) == [26, 32])
  }

  @Test func `A login outlasts a change of its password, and ends with its user`() throws {
    func password(_ salt: UInt8) -> AccessChange {
      .credential(user: "eve", .sha512, ScramCredential(salt: [salt], iterations: 4096, storedKey: [], serverKey: []))
    }
    var table = Self.table()
    let login = try #require(Self.plain("eve", "sesame", Accounts(table: table)))
    #expect(Accounts(table: nil).renewed(login) == login)
    table.apply(AccessChanges([password(1), password(2)]))
    let renewed = try #require(Accounts(table: table).renewed(login))
    var decoded = AccessTable()
    decoded.apply(AccessChanges(table.contents))
    #expect(decoded == table && Accounts(table: decoded).renewed(renewed) != nil)
    table.apply(AccessChanges([.credential(user: "eve", .sha512, nil)]))
    #expect(Accounts(table: table).renewed(renewed) == nil)
    table.apply(AccessChanges([password(3)]))
    #expect(Accounts(table: table).renewed(renewed) == nil)
  }

  @Test func `A login by the file lasts while the file has its user`() throws {
    let login = try #require(Self.plain("ann", "file's", Accounts(file: try Self.file())))
    let changed = try PasswordUsers(bytes: Array("users: {ann: new}".utf8), secret: [1])
    #expect(Accounts(file: changed).renewed(login) == login)
    #expect(Accounts(file: PasswordUsers(secret: [1])).renewed(login) == nil)
  }
}
