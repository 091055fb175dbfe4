/// How to reach a registry that has the API of Confluent's.
package struct RegistrySettings: Equatable, Sendable {
  package enum Login: Equatable, Sendable {
    case basic(user: String, password: String)
    case bearer(token: String)
  }

  /// It may have a path, and a user and password for when `login` is nil.
  package var url: String
  package var login: Login?
  /// PEM files. Without a CA file, the system's authorities are trusted.
  package var caFile: String?
  package var certFile: String?
  package var keyFile: String?
  /// The time for one schema with all its references.
  package var timeout: Duration

  package init(
    url: String, login: Login? = nil, caFile: String? = nil, certFile: String? = nil, keyFile: String? = nil,
    timeout: Duration = .seconds(5)
  ) {
    self.url = url
    self.login = login
    self.caFile = caFile
    self.certFile = certFile
    self.keyFile = keyFile
    self.timeout = timeout
  }
}
