import Broker
import ReplicaInterface
import ReplicatedState

/// Plants ``PlantedNodeFault/rightsOfLogin``: changed ACLs reach the gate only when a user logs in.
final class StaleRights {
  private let gate: Gate
  private var committed: AccessTable?
  private var published: AccessTable?

  /// Call it after the broker is made, because it undoes what the broker publishes.
  init(_ gate: Gate, of log: any ReplicatedLog) {
    self.gate = gate
    log.observe(AccessTable.self) { [self] table in
      committed = table
      if published == nil || published?.acls == table?.acls { published = table }
      gate.publish(published)
    }
  }

  func userLoggedIn() {
    published = committed
    gate.publish(published)
  }
}
