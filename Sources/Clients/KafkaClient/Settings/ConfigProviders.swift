import Basics
import Glibc

/// Resolves `${NAME:path:key}` in values, as the providers that come with Kafka do (KIP-421, KIP-632, KIP-887).
struct ConfigProviders {
  /// It never has a value, which may be a password.
  struct Problem: Error { var description: String }

  private static let listKey = "config.providers"
  private static let package = "org.apache.kafka.common.config.provider."

  /// The class of each provider that the file declares, by its name.
  private var classes: [String: String] = [:]

  init(_ properties: JavaProperties) {
    for name in (properties.entries[Self.listKey]?.value ?? "").split(separator: ",").map({ String($0).trimmed }) {
      classes[name] = (properties.entries[Self.classKey(name)]?.value ?? "").trimmed
    }
  }

  /// The properties that declare them.
  var keys: Set<String> { Set([Self.listKey] + classes.keys.map(Self.classKey)) }

  private static func classKey(_ name: String) -> String { "\(listKey).\(name).class" }

  /// As in Kafka, a variable whose provider is not declared stays as it is.
  func resolve(_ text: String) throws(Problem) -> String {
    var (result, rest) = ("", text[...])
    while !classes.isEmpty, let open = rest.firstRange(of: "${"),
      let close = rest[open.upperBound...].firstIndex(of: "}")
    {
      let parts = rest[open.upperBound..<close].split(separator: ":", maxSplits: 2, omittingEmptySubsequences: false)
        .map(String.init)
      if parts.count > 1, let name = classes[parts[0]] {
        result += rest[..<open.lowerBound]
        result += try value(of: parts[parts.count - 1], at: parts.count == 3 ? parts[1] : "", by: name, as: parts[0])
      } else {
        result += rest[...close]
      }
      rest = rest[close...].dropFirst()
    }
    return result + rest
  }

  private func value(of key: String, at path: String, by name: String, as alias: String) throws(Problem) -> String {
    func read(_ path: String) throws(Problem) -> [UInt8] {
      do { return try SmallFile.read(path) } catch {
        throw Problem(description: "\(error); correct the path, which counts from the working directory")
      }
    }
    switch name {
    case Self.package + "EnvVarConfigProvider":
      guard let value = getenv(key).map({ String(cString: $0) }) else {
        throw Problem(description: "the environment variable \(key) is not set: set it, or write the value here")
      }
      return value
    case Self.package + "FileConfigProvider":
      let bytes = try read(path)
      guard let value = (try? JavaProperties(parsing: bytes))?.entries[key]?.value else {
        throw Problem(description: "\(path) has no property \(key): add it, or write the value here")
      }
      return value
    case Self.package + "DirectoryConfigProvider": return String(decoding: try read("\(path)/\(key)"), as: UTF8.self)
    default:
      throw Problem(
        description: "only Kafka's own config providers are supported: set \(Self.classKey(alias)) to \(Self.package)"
          + "FileConfigProvider, DirectoryConfigProvider or EnvVarConfigProvider, or write the value here")
    }
  }
}

extension String {
  /// Kafka trims all values.
  var trimmed: String { String(drop(while: \.isWhitespace).reversed().drop(while: \.isWhitespace).reversed()) }
}
