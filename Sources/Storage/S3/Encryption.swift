import Archive

/// How the service is asked to encrypt new objects.
struct Encryption: Hashable {
  static let variable = "PROGLOG_ARCHIVE_ENCRYPTION"
  static let keyVariable = "PROGLOG_ARCHIVE_KMS_KEY"
  /// In a request, and in the answer of a service that has complied.
  static let header = "x-amz-server-side-encryption"
  private static let kmsMethods = ["aws:kms", "aws:kms:dsse"]

  let method: String
  /// Nil: the service's own.
  private let key: String?

  /// Nil: neither variable is set.
  init?(_ environment: S3Location.Environment) throws(ArchiveError) {
    let key = environment(Self.keyVariable)
    guard let method = environment(Self.variable) ?? (key == nil ? nil : "aws:kms") else { return nil }
    guard method == "AES256" || Self.kmsMethods.contains(method) else {
      throw ArchiveError("\(Self.variable): \"\(method)\" is not known; write AES256, aws:kms or aws:kms:dsse")
    }
    guard key == nil || Self.kmsMethods.contains(method) else {
      throw ArchiveError("\(Self.keyVariable) is set, but \(method) takes no key; set \(Self.variable) to aws:kms")
    }
    guard (key ?? "").utf8.allSatisfy({ 0x21...0x7E ~= $0 }) else {
      throw ArchiveError("\(Self.keyVariable) has a space or a character that is not ASCII; write a key's ID or ARN")
    }
    self.method = method
    self.key = key
  }

  var headers: [String: String] {
    var headers = [Self.header: method]
    headers[Self.header + "-aws-kms-key-id"] = key
    return headers
  }
}
