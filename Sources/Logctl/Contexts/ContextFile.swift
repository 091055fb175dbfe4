import Basics
import Certificates
import ConfigFiles
import Yams

/// An error in the configuration file, with its location and remedy.
struct ContextError: Error, Equatable, CustomStringConvertible {
  let description: String
}

/// The clusters that a person works with: `~/.config/proglog/config.yaml`.
///
/// ```yaml
/// current-context: production
/// contexts:
///   production:
///     addrs: [log-0.example.com:8400, log-1.example.com:8400]
///     tls:
///       ca-file: /home/ada/.config/proglog/ca.pem
///       cert-file: /home/ada/.config/proglog/ada.pem
///       key-file: /home/ada/.config/proglog/ada-key.pem
///       server-name: log.example.com
/// ```
///
/// In place of `ca-file`, `cert-file` and `key-file`, `ca`, `cert` and `key` hold the PEM itself, as in what the operator writes for users.
struct ContextFile: Equatable {
  struct Context: Equatable {
    var name: String
    var addrs: [String]
    /// `nil`: plaintext.
    var tls: TLSFields?
    var registry = RegistryFields()

    mutating func changePaths(_ change: (String) -> String) {
      self.tls?.changePaths(change)
      self.registry.changePaths(change)
    }
  }

  static let pathVariable = "LOGCTL_CONFIG"
  private static let currentKey = "current-context"

  let path: String
  private(set) var contexts: [Context] = []
  private(set) var currentName: String?

  /// Reads the file of this person; one that is not there has no contexts.
  init(environment: Environment) throws(ContextError) {
    let path = Self.path(environment)
    try self.init(path: path, text: try Self.contents(path)?.text ?? "")
    guard let home = environment.value("HOME") else { return }
    // A `~` stands for the home directory, as on a command line.
    for place in self.contexts.indices {
      self.contexts[place].changePaths { $0.hasPrefix("~/") ? "\(home)\($0.dropFirst())" : $0 }
    }
  }

  static func path(_ environment: Environment) -> String {
    if let path = environment.value(Self.pathVariable) { return path }
    let home = environment.value("XDG_CONFIG_HOME") ?? "\(environment.value("HOME") ?? "")/.config"
    return "\(home)/proglog/config.yaml"
  }

  static func contents(_ path: String) throws(ContextError) -> EditedText? {
    guard SmallFile.exists(path) else { return nil }
    let bytes: [UInt8]
    do { bytes = try SmallFile.read(path) } catch { throw ContextError(description: "\(error)") }
    do { return try EditedText(decoding: bytes) } catch { throw ContextError(description: "\(path): \(error)") }
  }

  // MARK: Reading

  /// - Parameter text: YAML.
  init(path: String, text: String) throws(ContextError) {
    self.path = path
    do { try YAMLLimits.check(text) } catch {
      throw ContextError(description: "\(path):\(error.line): \(error.problem): \(error.remedy)")
    }
    let root: Node?
    do {
      root = try Yams.compose(yaml: text)
    } catch {
      // A character that only looks like a space is the likeliest invisible cause.
      if let character = MisleadingCharacter(in: text) {
        throw ContextError(description: "\(path):\(character.line): there is \(character): type the spaces again")
      }
      throw Self.error(error, path)
    }
    guard let root, !Self.isNothing(root) else { return }
    for (key, value) in try Self.fields(of: root, ["current-context", "contexts"], path) where !Self.isNothing(value) {
      if key == Self.currentKey {
        self.currentName = try Self.text(value, path)
      } else {
        for (name, context) in try Self.fields(of: value, nil, path) {
          self.contexts.append(try Self.context(name, context, path))
        }
      }
    }
  }

  private static func context(_ name: String, _ node: Node, _ path: String) throws(ContextError) -> Context {
    var context = Context(name: name, addrs: [], tls: nil)
    for (key, value) in try Self.fields(of: node, ["addrs", "tls", "registry"], path) {
      if key == "tls" {
        context.tls = try Self.tls(value, path)
      } else if key == "registry" {
        context.registry = try Self.registry(value, path)
      } else if let list = value.sequence {
        for element in list { context.addrs.append(try Self.text(element, path)) }
      } else {
        context.addrs = ServerAccess.split(try Self.text(value, path))
      }
    }
    guard !context.addrs.isEmpty else {
      throw Self.error(node, path, "the context \(name) has no addrs: add the address of at least one node")
    }
    return context
  }

  private static func registry(_ node: Node, _ path: String) throws(ContextError) -> RegistryFields {
    var registry = RegistryFields()
    for (key, value) in try Self.fields(of: node, RegistryFields.keys.map(\.key), path) {
      for (name, field) in RegistryFields.keys where name == key {
        registry[keyPath: field] = try Self.text(value, path)
      }
    }
    if let problem = registry.problem { throw Self.error(node, path, problem) }
    return registry
  }

  private static let tlsFields = ["ca-file", "cert-file", "key-file", "server-name", "ca", "cert", "key", "token-file"]

  private static func tls(_ node: Node, _ path: String) throws(ContextError) -> TLSFields {
    var tls = TLSFields()
    if node.scalar?.string.isEmpty == true { return tls }
    let places: [String: WritableKeyPath<TLSFields, PEMPlace?>] = ["ca": \.ca, "cert": \.cert, "key": \.key]
    for (key, value) in try Self.fields(of: node, Self.tlsFields, path) {
      let text = try Self.text(value, path)
      let name = key.hasSuffix("-file") ? String(key.dropLast("-file".count)) : key
      guard let place = places[name] else {
        if key == "token-file" { tls.tokenFile = text } else { tls.serverName = text }
        continue
      }
      guard tls[keyPath: place] == nil else {
        throw Self.error(value, path, "both \(name) and \(name)-file are set: keep one")
      }
      tls[keyPath: place] = key == name ? .text(text) : .file(text)
    }
    return tls
  }

  /// - Parameter known: the keys that there may be; `nil`: any.
  private static func fields(
    of node: Node, _ known: [String]?, _ path: String
  ) throws(ContextError) -> [(String, Node)] {
    guard let mapping = node.mapping else {
      throw Self.error(
        node, path, "this must be a mapping" + (known.map { " with the keys \($0.joined(separator: ", "))" } ?? ""))
    }
    var fields: [(String, Node)] = []
    for (key, value) in mapping {
      let name = try Self.text(key, path)
      if let known, !known.contains(name) {
        throw Self.error(key, path, "there is no key '\(name)' here; known keys are \(known.joined(separator: ", "))")
      }
      fields.append((name, value))
    }
    return fields
  }

  private static func text(_ node: Node, _ path: String) throws(ContextError) -> String {
    guard let scalar = node.scalar, !scalar.string.isEmpty else {
      throw Self.error(node, path, "this must be a non-empty text")
    }
    // It would be part of a name that nobody can type.
    if let character = MisleadingCharacter(in: scalar.string) {
      throw Self.error(node, path, "there is \(character) in '\(scalar.string)': type the spaces again")
    }
    return scalar.string
  }

  /// A key without a value, or with an empty text.
  private static func isNothing(_ node: Node) -> Bool {
    guard let scalar = node.scalar else { return false }
    return scalar.string.isEmpty || node.tag == Tag(.null)
  }

  /// The YAML parser's error, in one line.
  private static func error(_ error: any Error, _ path: String) -> ContextError {
    switch error {
    case YamlError.scanner(_, let problem, let mark, _), YamlError.parser(_, let problem, let mark, _),
      YamlError.composer(_, let problem, let mark, _):
      ContextError(description: "\(path):\(mark.line): this is not valid YAML: \(problem)")
    case YamlError.duplicatedKeysInMapping(let keys, let context):
      ContextError(description: "\(path):\(context.mark.line): \(keys.joined(separator: ", ")) appears twice")
    default: ContextError(description: "\(path): this is not valid YAML: \(error)")
    }
  }

  private static func error(_ node: Node, _ path: String, _ what: String) -> ContextError {
    ContextError(description: "\(path)\(node.mark.map { ":\($0.line)" } ?? ""): \(what)")
  }

  // MARK: Choosing

  /// `nil`: none was chosen.
  var current: Context? {
    get throws(ContextError) { try self.currentName.map { name throws(ContextError) in try self.context(name) } }
  }

  func context(_ name: String) throws(ContextError) -> Context {
    guard let context = self.contexts.first(where: { $0.name == name }) else {
      let known = self.contexts.map(\.name).joined(separator: ", ")
      throw ContextError(
        description: "\(self.path): there is no context '\(name)'; known contexts: \(known.isEmpty ? "none" : known)")
    }
    return context
  }

  /// Makes a context the current one. All else in the file stays as it is, comments too.
  func use(_ name: String) throws {
    _ = try self.context(name)
    guard var contents = try Self.contents(self.path) else { return }
    var expected = try ContextFile(path: self.path, text: contents.text)
    expected.currentName = name
    contents.text = Self.replacingCurrent(in: contents.text, by: name)
    // Write the edit only if it reads back as expected: the file may use syntax that this code does not handle.
    guard (try? ContextFile(path: self.path, text: contents.text)) == expected else {
      throw ContextError(
        description: "cannot edit \(self.path): set '\(Self.currentKey): \(name)' by hand, properly quoted")
    }
    try SmallFile.replaceContents(of: self.path, by: contents.encoded)
  }

  static func replacingCurrent(in text: String, by name: String) -> String {
    // By scalars: a carriage return and a line feed are one Character.
    var lines = text.unicodeScalars.split(separator: "\n", omittingEmptySubsequences: false).map { String($0) }
    let lineEnd = lines[0].unicodeScalars.last == "\r" ? "\r" : ""
    let line = "\(Self.currentKey): \"\(name)\"\(lineEnd)"
    if let place = lines.firstIndex(where: { $0.hasPrefix("\(Self.currentKey):") }) {
      lines[place] = line
    } else {
      lines.insert(line, at: lines.firstIndex { $0.hasPrefix("contexts:") } ?? 0)
    }
    return lines.joined(separator: "\n")
  }
}
