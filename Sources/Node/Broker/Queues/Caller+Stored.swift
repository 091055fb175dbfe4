import Authorization
import NIOCore

/// Keeps all that access rules know of a caller, so that its rights can be looked up after its request has ended.
extension Caller {
  /// A group is charged a fixed amount for its settings, which this must not outgrow.
  private static let maximumStoredBytes = 512
  private static let profiles: [String: Identity.Profile] = ["client": .client, "node": .node, "admin": .admin]

  /// The caller as five lines. It is nil without a login, or if the names are too long.
  var stored: String? {
    guard let identity else { return nil }
    let fields: [String?] = [
      Self.profiles.first { $0.value == identity.profile }?.key, identity.subject.text, identity.certificateSubject,
      identity.javaSubject, address?.ipAddress,
    ]
    let text = fields.map { $0 ?? "" }.joined(separator: "\n")
    return text.utf8.count <= Self.maximumStoredBytes ? text : nil
  }

  init?(stored: String) {
    let fields = stored.split(separator: "\n", omittingEmptySubsequences: false).map(String.init)
    guard fields.count == 5, let profile = Self.profiles[fields[0]],
      var identity = Identity(subject: Subject(fields[1]), profile: profile)
    else { return nil }
    identity.certificateSubject = fields[2].isEmpty ? nil : fields[2]
    identity.javaSubject = fields[3].isEmpty ? nil : fields[3]
    self.init(identity: identity, address: try? SocketAddress(ipAddress: fields[4], port: 0))
  }
}
