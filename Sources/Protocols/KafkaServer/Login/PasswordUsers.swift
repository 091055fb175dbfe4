import Authorization
import Basics
import Certificates
package import ConfigFiles
import ReplicatedState
import Yams

/// The users who may log in with a password. It keeps what checks a password, not the password.
package struct PasswordUsers: Hashable, Sendable {
  package struct User: Hashable, Sendable {
    var identity: Identity
    /// For PLAIN, which would otherwise cost a key derivation on the event loop for each attempt.
    var digest: [UInt8]
    var keys: [ScramHash: ScramKeys]
  }

  /// Finds a user by the bytes of its name, so that it does not hide a user of the log whose name is normalized otherwise.
  package struct Users: Hashable, Sendable {
    private var byName: [ExactText: User] = [:]

    package var count: Int { byName.count }
    var isEmpty: Bool { byName.isEmpty }

    subscript(name: String) -> User? {
      get { byName[ExactText(name)] }
      set { byName[ExactText(name)] = newValue }
    }
  }

  static let maximumFileBytes = 256 << 10
  /// Each costs two key derivations whenever the file changes, some milliseconds each.
  private static let maximumUsers = 1000
  private static let shape = #"write "users:", and below it a line such as '  alice: "her password"' for each"#

  /// Salts follow from it and the name. So unknown users have one, too, and an unchanged user stays equal when the file is read again.
  private let secret: [UInt8]
  package private(set) var users = Users()

  init(secret: [UInt8]) { self.secret = secret }

  /// Reads a file in whichever encoding it was saved. Errors never quote it, for any part may be a password.
  init(bytes: [UInt8], secret: [UInt8]) throws(EditedFileError) {
    self.secret = secret
    let yaml: String
    do { yaml = try EditedText(decoding: bytes).text } catch { throw EditedFileError(description: "\(error)") }
    for (key, value) in try EditedYAML.mapping(of: yaml, shape: Self.shape) {
      guard key.scalar?.string == "users" else { throw EditedFileError(at: key, "this key is unknown", Self.shape) }
      if value.isNothing { continue }
      guard case .mapping(let entries) = value else {
        throw EditedFileError(at: value, "this is not a mapping", Self.shape)
      }
      guard entries.count <= Self.maximumUsers else {
        throw EditedFileError(at: key, "there are \(entries.count) users", "at most \(Self.maximumUsers) are possible")
      }
      for (name, password) in entries { try add(name, password) }
    }
  }

  private mutating func add(_ key: Node, _ value: Node) throws(EditedFileError) {
    guard let name = key.scalar?.string, let identity = Identity(subject: Subject(name), profile: .client) else {
      throw EditedFileError(at: key, "this is not a valid user name", "write the name that the access rules use")
    }
    guard !value.isNothing, let text = value.scalar?.string, !text.isEmpty else {
      throw EditedFileError(at: key, "this user has no password", "write it in quotes")
    }
    let (password, salt) = (Array(text.utf8), salt(of: name))
    let keys = ScramHash.allCases.map { ($0, ScramKeys(password: password, salt: salt, $0)) }
    users[name] = User(identity: identity, digest: digest(of: password), keys: Dictionary(uniqueKeysWithValues: keys))
  }

  func salt(of name: String) -> [UInt8] { ScramHash.sha256.sign(Array("salt \(name)".utf8), with: secret) }

  func digest(of password: some Sequence<UInt8>) -> [UInt8] {
    ScramHash.sha256.sign(Array("password ".utf8) + password, with: secret)
  }
}

extension PasswordUsers {
  /// Not read yet. Until it is, there are no users.
  package static func file(at path: String) -> EditedFile<PasswordUsers> {
    let secret = (0..<32).map { _ in UInt8.random(in: 0 ... .max) }
    return EditedFile(
      path: path, maximumBytes: maximumFileBytes, otherwise: PasswordUsers(secret: secret), hasPasswords: true
    ) { bytes throws(EditedFileError) in try PasswordUsers(bytes: bytes, secret: secret) }
  }
}
