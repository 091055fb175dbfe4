/// Compares the Kafka listeners that the members report among their settings.
package struct ListenerReports {
  private static let prefix = "kafka-listener/"

  private let reports: [NodeReport]

  /// - Parameter reports: Those of nodes that are no members are left out.
  package init(members: [ClusterMember], reports: [NodeReport]) {
    self.reports = members.compactMap { member in reports.first { $0.identity == member.identity } }
  }

  /// A listener's key among the settings. Its value is the security, such as `tls=false,login=password+token`.
  package static func key(of listener: String) -> String { self.prefix + listener }

  private var names: [String] {
    Set(self.reports.flatMap(\.settings.keys)).filter { $0.hasPrefix(Self.prefix) }
      .map { String($0.dropFirst(Self.prefix.count)) }.sorted()
  }

  /// A sentence for each listener that only some members have.
  var gaps: [String] {
    self.names.compactMap { name in
      let lacking = self.reports.filter { $0.settings[Self.key(of: name)] == nil }.map(\.identity.name)
      guard !lacking.isEmpty else { return nil }
      return
        "the Kafka listener \(name) waits for \(lacking.joined(separator: ", ")): while a member without it leads, "
        + "its clients have no leader; upgrade those members if they are older, and give all members the same listeners"
    }
  }

  /// A sentence for each listener that takes passwords or tokens without TLS. Somebody has chosen that, so it is no problem.
  package var warnings: [String] {
    self.names.compactMap { name in
      let open = self.reports.compactMap { $0.settings[Self.key(of: name)] }.filter { $0.hasPrefix("tls=false") }
      let secrets = ["password", "token"].filter { login in open.contains { $0.contains(login) } }
      return Self.warning(of: name, exposing: secrets)
    }
  }

  /// - Parameter logins: Those of `password` and `token` that the listener takes without TLS.
  package static func warning(of listener: String, exposing logins: [String]) -> String? {
    guard !logins.isEmpty else { return nil }
    return "\(logins.map { "\($0)s" }.joined(separator: " and ")) cross the Kafka listener \(listener) in the clear"
  }
}
