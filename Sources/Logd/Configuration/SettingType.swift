import Basics
import ConfigFiles
import LogFormat
import Logging
import Telemetry

/// How values of one kind are written.
struct SettingType<Value> {
  var shape = SettingShape.value
  let placeholder: String
  let parse: (String) throws(UnusableValue) -> Value
  /// As `parse` takes it.
  let text: (Value) -> String
}

extension SettingType where Value == [IPNetwork] {
  static var networks: Self {
    Self(
      shape: .list, placeholder: "network,…",
      parse: { text throws(UnusableValue) in
        let entries = text.split(separator: ",").map { String($0.trimmingBlanks) }.filter { !$0.isEmpty }
        return try entries.map { entry throws(UnusableValue) in
          guard let network = IPNetwork(entry) else {
            throw UnusableValue(
              "\"\(entry)\" is not a network", allowed: "write an IP address, or a range such as 10.0.1.0/24")
          }
          return network
        }
      }, text: { $0.map(\.description).joined(separator: ",") })
  }
}

extension SettingType<String> {
  static var path: Self { Self(shape: .path, placeholder: "path", parse: { $0 }, text: { $0 }) }

  static var nodeName: Self {
    Self(
      placeholder: "name",
      parse: { text throws(UnusableValue) in
        guard text.utf8.count <= NodeName.maximumBytes else {
          throw UnusableValue(
            "a name of \(text.utf8.count) bytes is longer than the \(NodeName.maximumBytes) that DNS allows",
            allowed: "use \(NodeName.rule)")
        }
        guard NodeName.isValid(text) else {
          throw UnusableValue("\"\(text)\" is not a valid node name", allowed: "use \(NodeName.rule)")
        }
        return text
      }, text: { $0 })
  }
}

extension SettingType<[String]> {
  static var origins: Self {
    Self(
      shape: .list, placeholder: "origin,…",
      parse: { text throws(UnusableValue) in
        let origins = text.split(separator: ",").map { String($0.trimmingBlanks) }.filter { !$0.isEmpty }
        for origin in origins where origin != "*" {
          let parts = origin.split(separator: "://")
          guard parts.count == 2, !parts[1].contains(where: "/?#* ".contains) else {
            throw UnusableValue(
              "\"\(origin)\" is not an origin",
              allowed: "write SCHEME://HOST or SCHEME://HOST:PORT without a path, or *")
          }
        }
        return origins
      }, text: { $0.joined(separator: ",") })
  }
}

extension SettingType<HostPort> {
  static var address: Self {
    Self(
      placeholder: "host:port",
      parse: { text throws(UnusableValue) in
        guard let address = HostPort(text) else {
          throw UnusableValue(
            "\"\(text)\" is not a valid address", allowed: "write HOST:PORT, with an IPv6 host in brackets")
        }
        return address
      }, text: \.description)
  }

  /// An address that clients or other nodes are told.
  static var advertised: Self {
    Self(
      placeholder: "host:port",
      parse: { text throws(UnusableValue) in
        let parsed = try address.parse(text)
        guard let fault = parsed.advertisingFault else { return parsed }
        throw UnusableValue("\"\(text)\" cannot be advertised: \(fault)", allowed: HostPort.advertisingAdvice)
      }, text: \.description)
  }
}

extension SettingType<[HostPort]> {
  static var addresses: Self {
    Self(
      shape: .list, placeholder: "host:port,…",
      parse: { text throws(UnusableValue) in
        var addresses: [HostPort] = []
        for item in text.split(separator: ",").map(\.trimmingBlanks) where !item.isEmpty {
          guard let address = HostPort(item), address.port > 0 else {
            throw UnusableValue(
              "\"\(item)\" is not a valid address", allowed: "write HOST:PORT,HOST:PORT,…, with IPv6 hosts in brackets")
          }
          addresses.append(address)
        }
        return addresses
      }, text: { $0.map(\.description).joined(separator: ",") })
  }
}

extension SettingType<Int> {
  static var port: Self {
    Self(
      placeholder: "port",
      parse: { text throws(UnusableValue) in
        guard let port = UInt16(text) else {
          throw UnusableValue(
            "\"\(text)\" is not a valid port", allowed: "use a number from 1 to 65535, or 0 for any free one")
        }
        return Int(port)
      }, text: { "\($0)" })
  }

  static func count(_ range: ClosedRange<Int>) -> Self {
    Self(
      placeholder: "number",
      parse: { text throws(UnusableValue) in
        guard let count = Int(text), range.contains(count) else {
          throw UnusableValue(
            "\"\(text)\" is not a valid number here", allowed: "use \(range.lowerBound) to \(range.upperBound)")
        }
        return count
      }, text: { "\($0)" })
  }

  static var clusterVersion: Self {
    let oldest = Int(ClusterVersion.oldestServed.rawValue)
    return Self(
      placeholder: "number",
      parse: { text throws(UnusableValue) in
        if let version = Int(text), (1..<oldest).contains(version) {
          throw UnusableValue(
            "this release serves no cluster of version \(version)",
            allowed: "remove the setting, and upgrade all servers to 0.6.0 or later")
        }
        return try count(oldest...Int(ClusterVersion.newest.rawValue)).parse(text)
      }, text: { "\($0)" })
  }

  /// Bytes.
  static func size(_ range: ClosedRange<Int>) -> Self {
    Self(
      placeholder: "size",
      parse: { text throws(UnusableValue) in
        let bytes = try Quantity.bytes(text)
        guard let bytes = Int(exactly: bytes), range.contains(bytes) else {
          throw UnusableValue(
            "\(text) is out of range", allowed: "use \(range.lowerBound) to \(range.upperBound) bytes, such as 64MiB")
        }
        return bytes
      }, text: Quantity.text(bytes:))
  }
}

extension SettingType<Duration> {
  static var duration: Self {
    Self(placeholder: "duration", parse: Quantity.duration, text: Quantity.text(duration:))
  }

  static func duration(atLeast minimum: Duration) -> Self {
    Self(
      placeholder: "duration",
      parse: { text throws(UnusableValue) in
        let duration = try Quantity.duration(text)
        guard duration >= minimum else {
          throw UnusableValue("\(text) is too short", allowed: "use \(Quantity.text(duration: minimum)) or more")
        }
        return duration
      }, text: Quantity.text(duration:))
  }
}

extension SettingType<Bool> {
  static var toggle: Self {
    Self(
      shape: .toggle, placeholder: "true|false",
      parse: { text throws(UnusableValue) in
        switch text.lowercased() {
        case "true", "yes", "on", "1": return true
        case "false", "no", "off", "0": return false
        default: throw UnusableValue("\"\(text)\" is neither true nor false", allowed: "use true or false")
        }
      }, text: { "\($0)" })
  }
}

extension SettingType where Value: RawRepresentable<String> & CaseIterable {
  static func choice(
    _ placeholder: String, parse: @escaping (String) -> Value? = { Value(rawValue: $0.lowercased()) }
  ) -> Self {
    Self(
      placeholder: placeholder,
      parse: { text throws(UnusableValue) in
        guard let value = parse(text) else {
          let names = Value.allCases.map(\.rawValue).joined(separator: ", ")
          throw UnusableValue("\"\(text)\" is not one of the choices", allowed: "use \(names)")
        }
        return value
      }, text: \.rawValue)
  }
}

extension SettingType<Logger.Level> {
  static var level: Self { choice("level") { try? Logger.Level(parsing: $0) } }
}

/// The definition of a setting: its property in the configuration, its syntax and its help. `SettingKey` has the list;
/// flags, environment variables, file keys, help and `--check-config` are derived from it.
struct Setting {
  let shape: SettingShape
  /// The value's placeholder in the help, as in `--rpc-port <port>`.
  let placeholder: String
  let help: String
  /// For a default that is no text of a value, such as "where it listens".
  let defaultNote: String?
  /// Reads a text as the setting's value.
  let read: (String, inout NodeConfiguration) throws(UnusableValue) -> Void
  /// The value as one writes it; nil: there is none.
  let text: (NodeConfiguration) -> String?

  init<Value>(
    _ type: SettingType<Value>, _ path: WritableKeyPath<NodeConfiguration, Value>, default defaultNote: String? = nil,
    _ help: String
  ) {
    (shape, placeholder, self.help, self.defaultNote) = (type.shape, type.placeholder, help, defaultNote)
    read = { text, configuration throws(UnusableValue) in configuration[keyPath: path] = try type.value(of: text) }
    text = { type.text($0[keyPath: path]) }
  }

  /// One that may have no value.
  init<Value>(
    _ type: SettingType<Value>, _ path: WritableKeyPath<NodeConfiguration, Value?>, default defaultNote: String? = nil,
    _ help: String
  ) {
    (shape, placeholder, self.help, self.defaultNote) = (type.shape, type.placeholder, help, defaultNote)
    read = { text, configuration throws(UnusableValue) in configuration[keyPath: path] = try type.value(of: text) }
    text = { $0[keyPath: path].map(type.text) }
  }

  /// The default as text, or nil if there is none.
  var defaultText: String? {
    if let defaultNote { return defaultNote }
    let value = text(NodeConfiguration(nodeName: ""))
    return value?.isEmpty == true ? nil : value
  }
}

/// How a setting is given.
enum SettingShape {
  case value
  /// The same, as a path in the file system.
  case path
  /// As a flag alone, too: `--bootstrap` and `--bootstrap true`.
  case toggle
  /// With commas, as a list of YAML, or by several flags.
  case list
  /// The same for values that have commas themselves. Semicolons stand between them.
  case records

  /// This stands between the values in one text. It is nil for a setting with one value.
  var separator: String? { self == .list ? "," : self == .records ? ";" : nil }
}

extension SettingType {
  /// Reads a text, after what is wrong with a text of any type: what nobody sees in it.
  fileprivate func value(of text: String) throws(UnusableValue) -> Value {
    if let character = MisleadingCharacter(in: text) {
      throw UnusableValue("the value contains \(character)", allowed: "delete it, or retype the value")
    }
    // As a variable of a file with Windows' line ends has one. In the name of a file, it would be a part of the name.
    let trimmed = text.trimmingBlanks
    guard trimmed.utf8.allSatisfy({ $0 >= 0x20 && $0 != 0x7F }), shape != .path || trimmed == text else {
      throw UnusableValue(
        "the value contains a line break or control character, or a blank at an end", allowed: "delete it")
    }
    guard !trimmed.isEmpty || shape.separator != nil else {
      throw UnusableValue("the value is empty", allowed: "set one, or omit the setting")
    }
    return try parse(trimmed)
  }
}

extension StringProtocol {
  /// Without blanks and line ends around it.
  var trimmingBlanks: String {
    func isBlank(_ character: Character) -> Bool { character.isASCII && character.isWhitespace }
    return String(drop(while: isBlank).reversed().drop(while: isBlank).reversed())
  }
}
