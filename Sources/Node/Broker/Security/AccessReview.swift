package import Authorization
import LogFormat
package import ReplicatedState

/// Explains a user's rights to somebody who may know them. Use it off the event loop.
package struct AccessReview: Sendable {
  let gate: Gate
  let table: AccessTable

  /// An estimate of the work, for ``LongRequest``.
  package var rows: Int { table.rows }

  /// The gate's decision on each right to the resource.
  package func decisions(
    for user: Caller, on type: ACL.ResourceType, _ name: String
  ) -> [(right: Right, isAllowed: Bool, reason: String)] {
    Right.allCases.filter { $0.rule.resource == type }.map { right in
      let decision = gate.explain(right, on: name, to: user)
      return (right, decision.isAllowed, decision.reason)
    }
  }

  /// The ACLs of the user, and of all users, that match the resource.
  package func acls(of user: Identity, on type: ACL.ResourceType, _ name: String) -> [ACL] {
    let filters = [user.subject.text, user.certificateSubject, ACL.wildcard.text].compactMap(\.self).map { user in
      var filter = ACLFilter()
      filter.principal = ExactText(ACL.userPrefix + user)
      filter.resourceType = type
      filter.name = ExactText(name)
      filter.pattern = .match
      return filter
    }
    return Array(table.acls.selected(byEach: filters).joined())
  }
}
