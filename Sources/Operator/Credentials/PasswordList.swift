import Authorization
import Basics
import ConfigFiles
import FoundationEssentials
import KubernetesClient
import Yams

/// The contents of logd's `--kafka-users-file`. It accepts the files that logd's `PasswordUsers` accepts.
struct PasswordList: Equatable {
  /// It never quotes the file, because any part may be a password.
  struct Problem: Error, Equatable {
    var text: String
  }

  /// logd's limits.
  static let maximumBytes = 256 << 10
  static let maximumUsers = 1000

  /// By name.
  var passwords: [String: String] = [:]

  var text: String {
    "users:\n" + passwords.map { "  \($0.key.quotedForYAML): \($0.value.quotedForYAML)\n" }.sorted().joined()
  }
}

extension PasswordList {
  /// - Returns: nil if the Secret has no such key.
  init?(_ secret: KubernetesObject?, key: String) throws(Problem) {
    guard let encoded = secret?.content[path: "data", key]?.string, let bytes = Data(base64Encoded: encoded) else {
      return nil
    }
    try self.init(bytes: Array(bytes))
  }

  init(bytes: [UInt8]) throws(Problem) {
    self.init()
    let tooLarge = Problem(text: "it is larger than \(Self.maximumBytes >> 10) KiB")
    guard bytes.count <= Self.maximumBytes else { throw tooLarge }
    for (key, value) in try Self.root(of: bytes) {
      guard key.scalar?.string == "users" else { throw Problem(at: key, "this key is unknown") }
      if Self.isNull(value) { continue }
      guard case .mapping(let entries) = value else { throw Problem(at: value, "this is not a mapping") }
      guard entries.count <= Self.maximumUsers else {
        throw Problem(text: "it has \(entries.count) users, and at most \(Self.maximumUsers) are possible")
      }
      for (name, password) in entries { try add(name, password) }
    }
    guard text.utf8.count <= Self.maximumBytes else { throw tooLarge }
  }

  private static func root(of bytes: [UInt8]) throws(Problem) -> Node.Mapping {
    guard let yaml = try? EditedText(decoding: bytes).text else { throw Problem(text: "it is not UTF-8") }
    do { try YAMLLimits.check(yaml) } catch { throw Problem(text: "line \(error.line): \(error.problem)") }
    let root: Node?
    do { root = try Yams.compose(yaml: yaml) } catch { throw Problem(yaml: error) }
    guard case .mapping(let mapping)? = root else {
      throw Problem(text: root == nil ? "it is empty" : "it is not a mapping")
    }
    return mapping
  }

  private mutating func add(_ key: Node, _ value: Node) throws(Problem) {
    guard let name = key.scalar?.string, Authorization.Identity(subject: Subject(name), profile: .client) != nil else {
      throw Problem(at: key, "this is not a valid user name")
    }
    guard !Self.isNull(value), let password = value.scalar?.string, !password.isEmpty else {
      throw Problem(at: key, "this user has no password")
    }
    if let character = MisleadingCharacter(in: name) ?? MisleadingCharacter(in: password) {
      throw Problem(at: key, "it contains \(character)")
    }
    passwords[name] = password
  }

  private static func isNull(_ node: Node) -> Bool {
    guard let scalar = node.scalar, scalar.style == .plain else { return false }
    return ["", "~", "null", "Null", "NULL"].contains(scalar.string)
  }
}

extension PasswordList.Problem {
  fileprivate init(at node: Node, _ problem: String) {
    self.init(text: (node.mark.map { "line \($0.line): " } ?? "") + problem)
  }

  fileprivate init(yaml error: any Error) {
    switch error {
    case YamlError.scanner(_, _, let mark, _), YamlError.parser(_, _, let mark, _),
      YamlError.composer(_, _, let mark, _):
      self.init(text: "line \(mark.line): this is not valid YAML")
    case YamlError.duplicatedKeysInMapping: self.init(text: "a name appears more than once")
    default: self.init(text: "it is not valid YAML")
    }
  }
}

/// The password in the Secret of a ProgLogUser.
enum GeneratedPassword {
  /// No format of a configuration needs to escape these.
  private static let alphabet = Array("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789".utf8)
  /// 190 bits.
  static let length = 32
  /// A team may write a password of its own within these bounds. No configuration escapes or expands the signs.
  static let ownLengths = 12...64
  private static let ownSigns = "!%*+,-./=@^_~"
  static let requirement =
    "\(ownLengths.lowerBound) to \(ownLengths.upperBound) ASCII letters, digits or signs of \(ownSigns)"

  static func random() -> String {
    String(decoding: (0..<length).compactMap { _ in alphabet.randomElement() }, as: UTF8.self)
  }

  /// Nil for any other shape: a team can edit its Secret, and the password goes into a file that all users depend on.
  static func kept(in contents: SecretContents) -> String? {
    contents[Names.passwordKey].flatMap { password in
      let isPlain = password.utf8.allSatisfy { alphabet.contains($0) || ownSigns.utf8.contains($0) }
      return isPlain && ownLengths.contains(password.utf8.count) ? password : nil
    }
  }
}
