import Basics
import Schemas

/// A schema registry and the way into it, from a file or a command line. Secrets stay in files of their own.
struct RegistryFields: Equatable {
  var url: String?
  var user: String?
  var passwordFile: String?
  var tokenFile: String?
  var caFile: String?
  var certFile: String?
  var keyFile: String?

  /// The keys under a context's `registry`.
  static var keys: KeyValuePairs<String, WritableKeyPath<Self, String?>> {
    [
      "url": \.url, "user": \.user, "password-file": \.passwordFile, "token-file": \.tokenFile, "ca-file": \.caFile,
      "cert-file": \.certFile, "key-file": \.keyFile,
    ]
  }

  /// The fields that are set.
  var pairs: [(key: String, value: String)] {
    Self.keys.compactMap { key, field in self[keyPath: field].map { (key, $0) } }
  }

  /// These, and the context's where there is none. Another registry never gets the context's login.
  func over(_ context: RegistryFields) -> RegistryFields {
    guard self.url == nil || self.url == context.url else { return self }
    var fields = context
    if self.user != nil { fields.tokenFile = nil }
    if self.tokenFile != nil {
      fields.user = nil
      fields.passwordFile = nil
    }
    for (_, field) in Self.keys { fields[keyPath: field] = self[keyPath: field] ?? fields[keyPath: field] }
    return fields
  }

  mutating func changePaths(_ change: (String) -> String) {
    for (key, field) in Self.keys where key.hasSuffix("-file") {
      self[keyPath: field] = self[keyPath: field].map(change)
    }
  }

  /// Why the fields do not fit together; nil if they do.
  var problem: String? {
    guard let url = self.url else {
      return self.pairs.isEmpty ? nil : "the registry has no address: give --registry, or url in the context"
    }
    if url.contains("@") { return "the registry's address has a login in it: give its user and password-file instead" }
    if (self.user == nil) != (self.passwordFile == nil) { return "the registry's user and password-file go together" }
    if (self.certFile == nil) != (self.keyFile == nil) { return "the registry's cert-file and key-file go together" }
    if self.user != nil, self.tokenFile != nil { return "give the registry a user or a token-file, not both" }
    return nil
  }

  /// Reads the password or the token. nil: there is no registry.
  func settings(timeout: Duration) throws -> RegistrySettings? {
    if let problem = self.problem { throw ContextError(description: problem) }
    guard let url = self.url else { return nil }
    var settings = RegistrySettings(
      url: url, caFile: self.caFile, certFile: self.certFile, keyFile: self.keyFile, timeout: timeout)
    if let user = self.user, let path = self.passwordFile {
      settings.login = .basic(user: user, password: try Self.secret(in: path))
    }
    if let path = self.tokenFile { settings.login = .bearer(token: try Self.secret(in: path)) }
    return settings
  }

  private static func secret(in path: String) throws -> String {
    let bytes = try SmallFile.read(path)
    let lines: [Substring]
    do { lines = try EditedText(decoding: bytes).text.split(whereSeparator: \.isNewline) } catch {
      throw ContextError(description: "\(path): \(error)")
    }
    guard lines.count == 1 else {
      throw ContextError(description: "\(path) has \(lines.count) lines: it must have one, with the password or token")
    }
    return String(lines[0])
  }
}
