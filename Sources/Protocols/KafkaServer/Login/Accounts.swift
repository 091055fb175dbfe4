import Authorization
import Broker
import Certificates
import LogFormat
import ReplicatedState

/// Everybody who has a password: the users of the file, and those in the log. A name that both have is the file's.
struct Accounts {
  /// Java's salts are numbers in base 36. Other clients take random bytes.
  private static let saltDigits = Array("0123456789abcdefghijklmnopqrstuvwxyz".utf8)
  /// Kept, because `allCases` may allocate.
  private static let mechanisms = ScramMechanism.allCases

  /// nil: there is no file.
  var file: PasswordUsers?
  /// nil: this node does not know it yet.
  var table: AccessTable? = AccessTable()
  /// Those of `table`; nil: each use searches it.
  var firstCredentials: FirstCredentials?
  /// Knows the users whose passwords in the log no longer count; nil: there are none.
  var gate: Gate?

  private func firstCredential(_ mechanism: ScramMechanism) -> ScramCredential? {
    (firstCredentials ?? FirstCredentials(of: table))[mechanism]
  }

  /// Whether the node can tell if there is such a user.
  func canTell(of name: String) -> Bool { table != nil || file?.users[name] != nil }

  /// Returns the user's SCRAM credential and the login that it grants, or nil if there is no such credential.
  func scramUser(_ name: String, _ mechanism: ScramMechanism) -> (credential: ScramCredential, login: KafkaLogin)? {
    guard let file, let user = file.users[name] else { return userInLog(name, mechanism) }
    return user.keys[ScramHash(mechanism)].map { keys in
      let credential = ScramCredential(
        salt: file.salt(of: name), iterations: ScramKeys.iterations, storedKey: keys.stored, serverKey: keys.server)
      return (credential, KafkaLogin(identity: user.identity, basis: .file))
    }
  }

  private func userInLog(
    _ name: String, _ mechanism: ScramMechanism
  ) -> (credential: ScramCredential, login: KafkaLogin)? {
    guard let credential = table?.credential(of: name, mechanism), gate?.isWithdrawn(user: name) != true,
      let basis = basis(ofUserInLog: name),
      let identity = Identity(subject: Subject(name), profile: .client)
    else { return nil }
    return (credential, KafkaLogin(identity: identity, basis: basis))
  }

  /// Returns a fake credential to challenge an unknown user with, so that nobody can find out which users exist. It
  /// resembles a real one: for users in the log, it has the first user's iterations and kind of salt, and is the same
  /// on all nodes. Its keys match no password.
  func decoy(for name: String, _ mechanism: ScramMechanism) -> ScramCredential {
    var decoy = ScramCredential(
      salt: (file ?? PasswordUsers(secret: [0])).salt(of: name), iterations: ScramKeys.iterations, storedKey: [],
      serverKey: [])
    guard let model = firstCredential(mechanism) else { return decoy }
    let bytes = (0...model.salt.count / 64).flatMap {
      ScramHash.sha512.sign(Array("decoy \($0) \(name)".utf8), with: model.serverKey)
    }
    // With users of both kinds, so are the unknown ones.
    if file?.users.isEmpty == false, bytes[model.salt.count].isMultiple(of: 2) { return decoy }
    let isText = model.salt.allSatisfy(Self.saltDigits.contains)
    decoy.salt = bytes.prefix(model.salt.count).map { isText ? Self.saltDigits[Int($0) % Self.saltDigits.count] : $0 }
    decoy.iterations = model.iterations
    return decoy
  }

  /// For a password that is not that of a user of the file.
  func check(_ password: String, of name: String) -> PasswordCheck {
    let isInFile = file?.users[name] != nil
    // Each mechanism that some user has costs a derivation, whoever asks.
    let candidates = ScramMechanism.allCases.filter { firstCredential($0) != nil }.map { mechanism in
      let user = isInFile ? nil : userInLog(name, mechanism)
      return PasswordCheck.Candidate(
        hash: ScramHash(mechanism), credential: user?.credential ?? decoy(for: name, mechanism), login: user?.login)
    }
    return PasswordCheck(password: Array(password.utf8), candidates: candidates)
  }

  /// The login as of now; nil: its user was removed, even if there is one of that name again.
  func renewed(_ login: KafkaLogin) -> KafkaLogin? {
    let name = login.identity.subject.text
    switch login.basis {
    case .file: return file?.users[name] == nil ? nil : login
    case .token: return login
    case .log(let incarnation, let salts):
      // While the table is unknown, so are the user's rights, and its requests are told to try again.
      guard let table else { return login }
      if gate?.isWithdrawn(user: name) == true { return nil }
      // Each request asks, and nearly always nothing has changed.
      if table.incarnation(of: name) == incarnation, has(name, exactly: salts) { return login }
      if table.incarnation(of: name) != incarnation,
        !table.credentials(of: name).contains(where: { salts.contains($0.credential.salt) })
      {
        return nil
      }
      return basis(ofUserInLog: name).map { KafkaLogin(identity: login.identity, basis: $0) }
    }
  }

  private func has(_ name: String, exactly salts: [[UInt8]]) -> Bool {
    var rest = salts[...]
    for mechanism in Self.mechanisms {
      if let salt = table?.credential(of: name, mechanism)?.salt, rest.popFirst() != salt { return false }
    }
    return rest.isEmpty
  }

  private func basis(ofUserInLog name: String) -> KafkaLogin.Basis? {
    guard let table, let incarnation = table.incarnation(of: name) else { return nil }
    return .log(incarnation: incarnation, salts: table.credentials(of: name).map(\.credential.salt))
  }
}

/// A password of PLAIN, and the SCRAM keys that it may belong to.
struct PasswordCheck: Equatable, Sendable {
  struct Candidate: Equatable {
    var hash: ScramHash
    var credential: ScramCredential
    /// nil: it is a decoy.
    var login: KafkaLogin?
  }

  var password: [UInt8]
  var candidates: [Candidate]

  /// Takes milliseconds, so not on the event loop.
  ///
  /// - Returns: nil if the password is wrong.
  func run() -> KafkaLogin? {
    candidates.first { candidate in
      let credential = candidate.credential
      return ScramKeys(password: password, salt: credential.salt, iterations: credential.iterations, candidate.hash)
        .stored.isSameSecret(as: credential.storedKey)
    }?.login
  }
}
