import ConfigFiles
import Yams

/// The settings as they were written, each with where: flags win over the environment, which wins over the file.
package struct RawSettings: Sendable, Equatable {
  package struct Value: Sendable, Equatable {
    package var text: String
    package var origin: String
  }

  private var values: [SettingKey: Value] = [:]

  package init() {}

  package subscript(key: SettingKey) -> Value? { values[key] }

  /// Adds what a source of higher rank says.
  package mutating func override(with other: RawSettings) {
    values.merge(other.values) { _, new in new }
  }

  /// From the command line.
  package init(flags: [SettingKey: String]) {
    values = Dictionary(uniqueKeysWithValues: flags.map { ($0, Value(text: $1, origin: "--\($0.rawValue)")) })
  }

  /// From values by the settings' exact names, which are also their origins.
  init(named texts: [String: String]) throws(ConfigurationError) {
    for (name, text) in texts.sorted(by: { $0.key < $1.key }) {
      guard let key = SettingKey(rawValue: name) else {
        let guess = SettingKey(spelled: name) ?? SettingKey.nearest(to: name)
        throw ConfigurationError(
          origin: name, problem: "logd has no such setting",
          allowed: guess.map { "did you mean \"\($0.rawValue)\"?" } ?? "'logd --help' lists them")
      }
      values[key] = Value(text: text, origin: name)
    }
  }

  /// With `dev`, sets what it stands for, unless that was set otherwise.
  package mutating func addDevelopmentDefaults() {
    // A value that cannot be read is reported with all others.
    guard let given = values[.development], (try? SettingType<Bool>.toggle.parse(given.text.trimmingBlanks)) == true
    else { return }
    // One partition, as in Kafka: records then come back in the order in which they were typed.
    for (key, text) in [SettingKey.bootstrap: "true", .kafkaAutoCreate: "1"] where values[key] == nil {
      values[key] = Value(text: text, origin: given.origin)
    }
  }

  /// Where the first of some settings that was given stands, for an error about all of them.
  func origin(of keys: SettingKey...) -> String {
    keys.lazy.compactMap { values[$0]?.origin }.first ?? keys[0].rawValue
  }

  /// - Throws: when the same source has given it already, in another spelling.
  private mutating func add(_ text: String, to key: SettingKey, from origin: String) throws(ConfigurationError) {
    if let other = values[key] {
      throw ConfigurationError(
        origin: origin, problem: "\(key.rawValue) is already set by \(other.origin)", allowed: "keep one of the two")
    }
    values[key] = Value(text: text, origin: origin)
  }

  /// Reads `~/` at the beginning of paths as a shell does, where none has done it: in files, variables and `--data-dir=~/log`.
  ///
  /// - Parameters:
  ///   - home: the directory of the user; nil: nobody knows it.
  ///   - isThere: whether a path exists.
  package mutating func expandHome(_ home: String?, isThere: (String) -> Bool) throws(ConfigurationError) {
    for (key, value) in values where key.setting.shape == .path {
      values[key]?.text = try value.expandingHome(home, isThere: isThere)
    }
  }
}

extension RawSettings.Value {
  package func expandingHome(_ home: String?, isThere: (String) -> Bool) throws(ConfigurationError) -> String {
    guard text.hasPrefix("~") else { return text }
    guard text == "~" || text.hasPrefix("~/"), let home, !home.isEmpty else {
      throw ConfigurationError(
        origin: origin, problem: "the home directory that \(text) refers to is not known",
        allowed: "write the full path, or ./\(text) for a file of that name")
    }
    // Versions before took the sign for a name. Their log must not be passed over for an empty directory.
    guard !isThere("./\(text)") else {
      throw ConfigurationError(
        origin: origin, problem: "\(text) is in your home directory, but there is a ./\(text) too",
        allowed: "write \(home)\(text.dropFirst()) or ./\(text)")
    }
    return home + text.dropFirst()
  }
}

extension RawSettings {
  /// From the process's environment; every `LOGD_…` variable must name a setting.
  package init(environment: [String: String]) throws(ConfigurationError) {
    for (name, text) in environment.sorted(by: { $0.key < $1.key }) where name.hasPrefix(SettingKey.environmentPrefix) {
      if Self.isKubernetesServiceLink(name: name, text: text) { continue }
      guard let key = SettingKey(spelled: String(name.dropFirst(SettingKey.environmentPrefix.count))) else {
        if name == SettingKey.environmentPrefix + "CONFIG_FILE" { continue }  // Read before the file is.
        throw ConfigurationError(
          origin: name, problem: "there is no such setting",
          allowed: "use one of LOGD_CONFIG_FILE, \(SettingKey.allCases.map(\.environmentName).joined(separator: ", "))")
      }
      try add(text, to: key, from: name)
    }
    for key in SettingKey.allCases where values[key] == nil {
      // Kubernetes gives an empty value for a label that the pod does not have.
      guard let name = key.compatibleEnvironmentName, let text = environment[name], !text.isEmpty,
        !Self.isKubernetesServiceLink(name: name, text: text)
      else { continue }
      values[key] = Value(text: text, origin: name)
    }
  }

  /// Kubernetes tells every pod of each Service by variables named after it. A Service called `logd` or `logd-rpc`
  /// must not be taken for a setting.
  private static func isKubernetesServiceLink(name: String, text: String) -> Bool {
    if name.hasSuffix("_SERVICE_HOST") || name.contains("_SERVICE_PORT") { return true }
    if name.contains("_PORT_"), name.contains("_TCP") || name.contains("_UDP") { return true }
    return name.hasSuffix("_PORT") && ["tcp://", "udp://", "sctp://"].contains { text.hasPrefix($0) }
  }

  /// From a YAML file: one mapping of known keys to scalars, or to lists where a setting takes several values.
  package init(yaml: String, file: String) throws(ConfigurationError) {
    let root: Node?
    do { root = try EditedYAML.root(of: yaml) } catch {
      throw ConfigurationError(
        origin: error.line.map { "\(file):\($0)" } ?? file, problem: error.text,
        allowed: error.remedy ?? "write one `setting: value` per line")
    }
    guard let root, !root.isNothing else { return }  // An empty file sets nothing.
    guard case .mapping(let mapping) = root else {
      throw ConfigurationError(
        origin: "\(file):\(root.mark?.line ?? 1)", problem: "this is not a mapping",
        allowed: "write one `setting: value` per line, with a blank after the colon")
    }
    for (keyNode, valueNode) in mapping {
      let name = keyNode.scalar?.string ?? ""
      let origin = "\(file):\(keyNode.mark?.line ?? 0)"
      guard let key = SettingKey(spelled: name) else {
        let guess = SettingKey.nearest(to: name).map { "did you mean \"\($0.rawValue)\"? " } ?? ""
        throw ConfigurationError(
          origin: origin, problem: "there is no setting \"\(name)\"",
          allowed: "\(guess)use one of \(SettingKey.allCases.map(\.rawValue).joined(separator: ", "))")
      }
      // Written, and left open: as if it were not there.
      if valueNode.isNothing { continue }
      try add(try Self.text(valueNode, of: key, origin), to: key, from: "\(origin) (\(name))")
    }
  }

  private static func text(
    _ node: Node, of key: SettingKey, _ origin: String
  ) throws(ConfigurationError) -> String {
    if let scalar = node.scalar { return scalar.string }
    let separator = key.setting.shape.separator
    let texts = node.sequence?.compactMap { $0.scalar?.string }
    guard let separator, let texts, texts.count == node.sequence?.count else {
      throw ConfigurationError(
        origin: "\(origin) (\(key.rawValue))", problem: "the value is a list or a mapping",
        allowed: separator == nil ? "write a single value" : "write one value, or a list of them")
    }
    return texts.joined(separator: separator)
  }
}
