import LogFormat
package import ReplicatedState

/// Shows the replicated tables to the broker, without knowing any of them.
extension Replica {
  package func committed<Table: ReplicatedTable>(_ table: Table.Type) -> Table? { state.views.committed[table] }

  package func proposed<Table: ReplicatedTable>(_ table: Table.Type) -> Table? { state.views.proposed[table] }

  package func observe<Table: ReplicatedTable>(_ table: Table.Type, _ observer: @escaping (Table?) -> Void) {
    let publish = { (replica: Replica) in
      guard replica.state.observers.isConfirmed || !replica.lastKnownVersion.has(table.feature) else {
        return observer(nil)
      }
      // While a truncation leaves the state unknown, the last committed table still holds.
      if let table = replica.committed(table) { observer(table) }
    }
    state.observers.all.append((table.entryKind, publish))
    publish(self)
    confirmTables()
  }

  func publishChangedTables() {
    let changed = state.views.committed.takeChangedTables()
    for (kind, publish) in state.observers.all where changed.contains(kind) { publish(self) }
  }

  /// Runs also before the cluster's version is raised, so that the raise interrupts no client. A periodic task repeats it after a
  /// failure.
  func confirmTables() {
    guard !state.observers.all.isEmpty, !state.observers.isConfirmed, !state.observers.isConfirming else { return }
    state.observers.isConfirming = true
    whenLed { [self] in
      confirmCopy { [self] result in
        state.observers.isConfirming = false
        guard case .success = result else { return }
        state.observers.isConfirmed = true
        for (_, publish) in state.observers.all { publish(self) }
      }
    }
  }
}
