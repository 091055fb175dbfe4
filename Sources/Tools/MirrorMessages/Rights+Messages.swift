import LogFormat
package import ProgLogAPI
package import ReplicatedState
import SwiftProtobuf

// ACLs and quotas as messages, for the server and for the copier. The messages' enums and the table's both have Kafka's numbers.

extension Proglog_Admin_V1_Acl {
  package init(_ acl: ACL) {
    self.init()
    (name, principal, host) = (acl.name.text, acl.principal.text, acl.host.text)
    resourceType = .init(rawValue: Int(acl.resourceType.rawValue)) ?? .unspecified
    patternType = .init(rawValue: Int(acl.patternType.rawValue)) ?? .unspecified
    operation = .init(rawValue: Int(acl.operation.rawValue)) ?? .unspecified
    permission = .init(rawValue: Int(acl.permission.rawValue)) ?? .unspecified
  }
}

extension Proglog_Admin_V1_Quota {
  /// - Parameter value: nil: the quota is removed.
  package init(_ entity: QuotaEntity, _ key: QuotaKey, _ value: Double?) {
    self.init()
    self.key = key.name
    if let value { self.value = value }
    self.entity = entity.parts.map { type, name in
      .with {
        $0.type = type
        if case .named(let name) = name { $0.name = name.text }
      }
    }
  }

  /// For ``QuotaEntity/init(parts:)``.
  package var parts: [(type: String, name: String?)] { entity.map { ($0.type, $0.hasName ? $0.name : nil) } }
}
