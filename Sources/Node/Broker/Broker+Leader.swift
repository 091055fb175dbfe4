package import LogFormat
package import ReplicaInterface

extension Broker {
  package var leaderStatus: LeaderStatus { catalog.log.leaderStatus }

  /// nil while this node does not lead.
  package var termAsLeader: Term? { catalog.log.termAsLeader }

  /// Whether this node leads, and is not handing leadership over. From any thread.
  package var takesWrites: Bool { catalog.log.takesWrites }

  /// Runs `action` once this node follows a leader or leads.
  package func whenLed(_ action: @escaping () -> Void) { catalog.log.whenLed(action) }
}
