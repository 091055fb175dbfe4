import Basics
import BearerTokens
import ConfigFiles
import Logging

/// Which bearer tokens a node accepts. Without an issuer, an audience and keys it accepts none.
struct TokenSettings: Hashable, Sendable {
  /// A file costs nothing to read, so it is read as often as certificates and rules.
  private static let fileRefresh = Duration.seconds(10)
  private static let urlRefresh = Duration.seconds(300)
  /// "No more than a few minutes" (RFC 7519 §4.1.4).
  static let maximumClockSkew = Duration.seconds(300)

  var issuer: String?
  var audience: String?
  /// A path, or an https URL.
  var keys: String?
  var keysCAFile: String?
  var keysRefresh: Duration?
  var subjectClaim = "sub"
  /// As Kafka's brokers.
  var clockSkew = Duration.seconds(30)

  var keySource: KeySource? { keys.map { $0.contains("://") ? .url($0, authorities: keysCAFile) : .file($0) } }

  /// An issuer that is down must not keep the node from starting, so a URL is not fetched here.
  ///
  /// - Returns: nil if no tokens are accepted.
  /// - Throws: what is wrong with a file.
  func verifier(logger: Logger) async throws -> TokenVerifier? {
    guard let issuer, let audience, let keySource else { return nil }
    var refresh = Self.urlRefresh
    if case .file(let path) = keySource {
      do throws(KeysError) { try await IssuerKeys.check(await keySource.read()) } catch {
        throw KeysError(description: "\(path): \(error)")
      }
      refresh = Self.fileRefresh
    }
    if let keysCAFile { _ = try SmallFile.read(keysCAFile) }
    let keys = IssuerKeys(name: "\(keySource)", refreshInterval: keysRefresh ?? refresh, logger: logger) {
      () async throws(KeysError) in try await keySource.read()
    }
    return TokenVerifier(
      rules: TokenRules(issuer: issuer, audience: audience, subjectClaim: subjectClaim, clockSkew: clockSkew),
      keys: keys, logger: logger)
  }
}

extension SettingType<String> {
  static var text: Self { Self(placeholder: "text", parse: { $0 }, text: { $0 }) }

  static var keySet: Self {
    Self(
      shape: .path, placeholder: "path|url",
      parse: { text throws(UnusableValue) in
        guard text.contains("://") else { return text }
        // The URL is logged, so it must have no password.
        guard let url = HTTPURL(text), url.usesTLS, url.login == nil else {
          throw UnusableValue(
            "keys are fetched only from an https URL without a user or password",
            allowed: "write https://HOST/PATH, or the path of a file")
        }
        return text
      }, text: { $0 })
  }
}
