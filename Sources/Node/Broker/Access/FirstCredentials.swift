package import ReplicatedState
import Synchronization

/// Remembers ``AccessTable/firstCredential(_:)`` of one table. Each login needs it before any proof, and finding it visits every user.
package final class FirstCredentials: Sendable {
  private let table: AccessTable?
  private let found = Mutex<[ScramMechanism: ScramCredential?]>([:])

  package init(of table: AccessTable?) { self.table = table }

  package subscript(mechanism: ScramMechanism) -> ScramCredential? {
    found.withLock { found in
      if let known = found[mechanism] { return known }
      let first = table?.firstCredential(mechanism)
      found[mechanism] = .some(first)
      return first
    }
  }
}
