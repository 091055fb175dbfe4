import ReplicatedState
import Synchronization

/// The committed ``AccessTable``, for every thread. A cluster without ACLs or quotas pays no lock for them.
final class PublishedAccess: Sendable {
  private let current = Mutex<AccessTable?>(AccessTable())
  private let first = Mutex(FirstCredentials(of: nil))
  private let known = Atomic(true)
  private let replacements = Atomic(0)
  private let withACLs = Atomic(false)
  private let withQuotas = Atomic(false)

  var table: AccessTable? { current.withLock { $0 } }
  var firstCredentials: FirstCredentials { first.withLock { $0 } }
  var isKnown: Bool { known.load(ordering: .acquiring) }
  var revision: Int { replacements.load(ordering: .acquiring) }
  var hasACLs: Bool { withACLs.load(ordering: .acquiring) }
  var hasQuotas: Bool { withQuotas.load(ordering: .acquiring) }

  /// nil: there are none.
  var acls: ACLSet? { hasACLs ? current.withLock { $0?.acls } : nil }

  /// Call it from one thread. `known` is written last, so a reader that sees it also sees the denials.
  func replace(with table: AccessTable?) {
    if table == nil { known.store(false, ordering: .releasing) }
    current.withLock { $0 = table }
    first.withLock { $0 = FirstCredentials(of: table) }
    withACLs.store(table?.acls.isEmpty == false, ordering: .releasing)
    withQuotas.store(table?.hasQuotas == true, ordering: .releasing)
    replacements.add(1, ordering: .releasing)
    known.store(table != nil, ordering: .releasing)
  }
}
