import LogFormat

/// Selects ACLs to list or to delete. A field that is nil selects any value; `*` selects only ACLs that say `*`.
package struct ACLFilter: Hashable, Sendable {
  package enum Pattern: Hashable, Sendable {
    /// ACLs with exactly this name, of either type.
    case any
    /// All that apply to the resource with this name: by name, by prefix or by `*`.
    case match
    case only(ACL.PatternType)
  }

  package var resourceType: ACL.ResourceType?
  package var name: ExactText?
  package var pattern = Pattern.any
  package var principal: ExactText?
  package var host: ExactText?
  package var operation: ACL.Operation?
  package var permission: ACL.Permission?

  package init() {}

  package func selects(_ acl: ACL) -> Bool {
    if case .only(let type) = pattern, type != acl.patternType { return false }
    if let name, pattern == .match ? !acl.covers(name) : name != acl.name { return false }
    return resourceType ?? acl.resourceType == acl.resourceType && principal ?? acl.principal == acl.principal
      && host ?? acl.host == acl.host && operation ?? acl.operation == acl.operation
      && permission ?? acl.permission == acl.permission
  }
}
