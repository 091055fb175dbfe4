import Basics

struct Credentials: Hashable, Sendable {
  var id: String
  var secret: String
  /// Of temporary ones.
  var token: String?
}

/// Where credentials come from. Files are read for each request, so that they can be replaced while a program runs.
enum CredentialSource: Hashable {
  case keys(Credentials)
  /// A token that STS exchanges for keys.
  case webIdentity(role: String, token: String)

  /// A directory with a file for each variable, as Kubernetes mounts a Secret.
  static let directoryVariable = "PROGLOG_ARCHIVE_CREDENTIALS_DIR"

  /// The first of these that is there: the directory, the variables, a web identity, the shared file of AWS's tools.
  init(_ environment: S3Location.Environment) throws {
    if let directory = environment(Self.directoryVariable),
      let keys = try Self.keys(in: directory, { try Self.text(of: "\(directory)/\($0)") })
    {
      self = keys
    } else if let keys = try Self.keys(in: "the environment", environment) {
      self = keys
    } else if let role = environment("AWS_ROLE_ARN"), let path = environment("AWS_WEB_IDENTITY_TOKEN_FILE") {
      guard let token = try Self.text(of: path) else {
        throw ArchiveError("AWS_WEB_IDENTITY_TOKEN_FILE: there is no file \(path)")
      }
      self = .webIdentity(role: role, token: token.trimmed)
    } else {
      let path = environment("AWS_SHARED_CREDENTIALS_FILE") ?? "\(environment("HOME") ?? "")/.aws/credentials"
      let profile = environment("AWS_PROFILE") ?? "default"
      let values = Self.section(profile, of: try Self.text(of: path) ?? "")
      guard let keys = try Self.keys(in: path, { values[$0] }) else {
        throw ArchiveError(
          "there are no credentials for the archive: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or AWS_ROLE_ARN and "
            + "AWS_WEB_IDENTITY_TOKEN_FILE, or write profile [\(profile)] into \(path)")
      }
      self = keys
    }
  }

  private static func keys(in place: String, _ value: (String) throws -> String?) throws -> CredentialSource? {
    func read(_ name: String) throws -> String? {
      guard let text = try value(name)?.trimmed, !text.isEmpty else { return nil }
      guard text.utf8.allSatisfy({ 0x20...0x7E ~= $0 }) else {
        throw ArchiveError("\(name) in \(place) has a line break or a character that is not ASCII; copy it again")
      }
      return text
    }
    guard let id = try read("AWS_ACCESS_KEY_ID") else { return nil }
    guard let secret = try read("AWS_SECRET_ACCESS_KEY") else {
      throw ArchiveError("\(place) has AWS_ACCESS_KEY_ID, but no AWS_SECRET_ACCESS_KEY")
    }
    return .keys(Credentials(id: id, secret: secret, token: try read("AWS_SESSION_TOKEN")))
  }

  /// nil: there is no such file.
  private static func text(of path: String) throws -> String? {
    guard SmallFile.exists(path) else { return nil }
    let bytes = try SmallFile.read(path)
    do { return try EditedText(decoding: bytes).text } catch { throw ArchiveError("\(path): \(error)") }
  }

  /// The values of one section of an INI file, by their names in upper case.
  private static func section(_ name: String, of text: String) -> [String: String] {
    let lines = text.split(whereSeparator: \.isNewline).map(\.trimmed).drop { $0 != "[\(name)]" }.dropFirst()
    return lines.prefix { !$0.hasPrefix("[") }.reduce(into: [:]) { values, line in
      let parts = line.split(separator: "=", maxSplits: 1)
      if parts.count == 2 { values[parts[0].trimmed.uppercased()] = String(parts[1]) }
    }
  }
}

extension StringProtocol {
  fileprivate var trimmed: String {
    String(drop(while: \.isWhitespace).reversed().drop(while: \.isWhitespace).reversed())
  }
}
