/// The client's first message of OAUTHBEARER (RFC 7628 §3.1).
struct BearerMessage: Equatable {
  /// The answer to a token that is refused (§3.2.2). The client acknowledges it, and only then gets the reason.
  static let errorChallenge = #"{"status":"invalid_token"}"#
  private static let separator: UInt8 = 1

  /// The value of `auth`, as HTTP's `authorization` header has it.
  var authorization: String
  /// As whom the client wants to act; nil: as the token's user.
  var user: String?

  /// Extensions, such as the `logicalCluster` of Confluent's clients, are ignored.
  init?(_ bytes: [UInt8]) {
    let parts = bytes.split(separator: Self.separator, omittingEmptySubsequences: false)
    let texts = parts.compactMap { String(validating: $0, as: UTF8.self) }
    guard texts.count == parts.count, texts.count >= 4, texts.suffix(2) == ["", ""] else { return nil }
    let header = texts[0].split(separator: ",", omittingEmptySubsequences: false).map(String.init)
    let values = texts.dropFirst().compactMap { $0.value(of: "auth") }
    guard header.count == 3, ["n", "y"].contains(header[0]), header[2].isEmpty, values.count == 1 else { return nil }
    authorization = values[0]
    user = header[1].value(of: "a")?.unescapedName
    guard header[1].isEmpty || user != nil else { return nil }
  }
}
