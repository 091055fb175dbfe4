import Archive
import Basics
import FoundationEssentials
import LogFormat
import NIOCore

struct Credentials: Hashable, Sendable {
  var id: String
  var secret: String
  /// The session token of temporary credentials.
  var token: String?

  /// The text as it goes into a header; nil if it is empty.
  ///
  /// - Parameter name: says what the text is and where it is from. The error does not show the text.
  static func checked(_ text: String?, as name: String) throws(ArchiveError) -> String? {
    guard let text = text?.trimmed, !text.isEmpty else { return nil }
    guard text.utf8.allSatisfy({ 0x20...0x7E ~= $0 }) else {
      throw ArchiveError("\(name) has a line break or a character that is not ASCII; copy it again")
    }
    return text
  }
}

/// Credentials as a service or a program has given them.
struct IssuedCredentials: Hashable, Sendable {
  var credentials: Credentials
  /// Nil: until they are refused.
  var expiry: Timestamp?
}

extension IssuedCredentials {
  private struct Fields: Decodable {
    var id: String?
    var secret: String?
    var token: String?
    var sessionToken: String?
    var expiration: String?
    var version: Int?
    var code: String?

    enum CodingKeys: String, CodingKey {
      case id = "AccessKeyId"
      case secret = "SecretAccessKey"
      case token = "Token"
      case sessionToken = "SessionToken"
      case expiration = "Expiration"
      case version = "Version"
      case code = "Code"
    }
  }

  /// Reads an answer of STS.
  init(xml: XMLText, from issuer: String) throws(ArchiveError) {
    let fields = Fields(
      id: xml["AccessKeyId"], secret: xml["SecretAccessKey"], sessionToken: xml["SessionToken"],
      expiration: xml["Expiration"])
    try self.init(fields, from: issuer)
  }

  /// Reads an answer of a container's or an instance's endpoint, or the output of a program.
  ///
  /// - Parameter version: what the field `Version` must be, if anything.
  init(json: ByteBuffer, version: Int? = nil, from issuer: String) throws(ArchiveError) {
    // The decoder's own error may quote the text.
    guard let fields = try? CheckedJSON.decode(Fields.self, from: Data(json.readableBytesView)) else {
      throw ArchiveError("\(issuer) gave \(json.readableBytes) bytes that are not credentials in JSON")
    }
    if let version, fields.version != version {
      throw ArchiveError("\(issuer) gave credentials without \"Version\": \(version), the only one that is known")
    }
    try self.init(fields, from: issuer)
  }

  private init(_ fields: Fields, from issuer: String) throws(ArchiveError) {
    guard let id = try Credentials.checked(fields.id, as: "AccessKeyId of \(issuer)"),
      let secret = try Credentials.checked(fields.secret, as: "SecretAccessKey of \(issuer)")
    else {
      let code = fields.code.map { " (\($0.asQuoted))" } ?? ""
      throw ArchiveError("\(issuer) gave no AccessKeyId and SecretAccessKey\(code)")
    }
    let token = try Credentials.checked(fields.sessionToken ?? fields.token, as: "the session token of \(issuer)")
    self.init(credentials: Credentials(id: id, secret: secret, token: token))
    guard let text = fields.expiration?.trimmed, !text.isEmpty else { return }
    guard let date = try? Date(text, strategy: .iso8601),
      let microseconds = Int64(exactly: (date.timeIntervalSince1970 * 1e6).rounded())
    else {
      throw ArchiveError("\(issuer) gave the Expiration \"\(text.asQuoted)\", not a time such as 2026-11-21T15:04:05Z")
    }
    expiry = Timestamp(microseconds: microseconds)
  }
}
