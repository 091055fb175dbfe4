import LogFormat
package import ReplicatedState

/// Tells the broker which ACLs, users and quotas are committed.
extension Replica {
  package var proposedAccess: AccessTable? { state.views.proposed.state?.access }

  package func observeAccess(_ observer: @escaping (AccessTable?) -> Void) {
    state.access.observer = observer
    publishAccess()
    confirmAccess()
  }

  func publishAccess() {
    let table = state.views.takeAccess()
    guard let observer = state.access.observer else { return }
    guard state.access.isConfirmed || lastKnownVersion < .version3 else { return observer(nil) }
    // While a truncation leaves the state unknown, the last committed table still holds.
    if let table { observer(table) }
  }

  /// Also before the cluster's version is raised, so that the raise interrupts no client. A periodic task repeats it after a failure.
  func confirmAccess() {
    guard state.access.observer != nil, !state.access.isConfirmed,
      !state.access.isConfirming
    else { return }
    state.access.isConfirming = true
    whenLed { [self] in
      confirmEnd { [self] result in
        state.access.isConfirming = false
        guard case .success = result else { return }
        state.access.isConfirmed = true
        publishAccess()
      }
    }
  }
}
