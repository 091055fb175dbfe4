import LogFormat

/// One change of an ``AccessTable``. Repeating it changes nothing.
package enum AccessChange: Hashable, Sendable {
  case addACL(ACL)
  case removeACL(ACL)
  /// nil removes it.
  case credential(user: ExactText, ScramMechanism, ScramCredential?)
  /// nil removes it.
  case quota(QuotaEntity, QuotaKey, Double?)

  /// Why it cannot be proposed; nil if it can.
  package var problem: String? {
    switch self {
    case .addACL(let acl), .removeACL(let acl): acl.problem
    case .credential(let user, let mechanism, let credential):
      user.problem(as: "the user's name", maximumBytes: ScramCredential.maximumUserBytes)
        ?? credential?.problem(for: mechanism)
    case .quota(let entity, let key, let value): entity.problem ?? key.problem(with: value, for: entity)
    }
  }

  /// Whether it can only make the table smaller.
  package var isRemoval: Bool {
    switch self {
    case .removeACL, .credential(_, _, nil), .quota(_, _, nil): true
    case .addACL, .credential, .quota: false
    }
  }
}

extension AccessChange: CustomStringConvertible {
  /// For the administration log. It has no keys.
  package var description: String {
    switch self {
    case .addACL(let acl): "add ACL: \(acl)"
    case .removeACL(let acl): "remove ACL: \(acl)"
    case .credential(let user, let mechanism, let credential):
      "\(credential == nil ? "remove" : "set") the \(mechanism) password of user \(user)"
    case .quota(let entity, let key, let value?): "set \(key.name) of \(entity) to \(value)"
    case .quota(let entity, let key, nil): "remove \(key.name) of \(entity)"
    }
  }
}

/// The changes of one entry. They are applied in order, and no request sees only some of them.
package struct AccessChanges: Hashable, Sendable {
  package var changes: [AccessChange]

  package init(_ changes: [AccessChange]) { self.changes = changes }
}

/// Why ACLs, users or quotas were not changed or shown.
package enum AccessRefusal: Error, Hashable, Sendable, CustomStringConvertible {
  case invalid(String)
  case full
  case entryTooLarge(changes: Int, maximumBytes: Int)
  /// - mechanism: nil: any.
  case noCredential(user: String, ScramMechanism?)
  /// Callers do not show who they are.
  case securityDisabled

  package var description: String {
    switch self {
    case .invalid(let problem): problem
    case .full:
      "ACLs, users and quotas may take \(AccessTable.maximumBytes >> 20) MiB in all: remove some, or use prefixed ACLs"
    case .entryTooLarge(let changes, let maximumBytes):
      "\(changes) changes do not fit into one entry of \(maximumBytes) bytes: change fewer at a time"
    case .noCredential(let user, let mechanism):
      "user \"\(user)\" has no \(mechanism.map { "\($0) " } ?? "")password in the log"
    case .securityDisabled: "this cluster runs without TLS, so it checks no access and has no ACLs"
    }
  }
}
