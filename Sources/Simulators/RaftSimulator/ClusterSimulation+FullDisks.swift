import LogFormat
import Raft
import SimulatorCore

/// The promise that full disks stay readable, and its stated limit.
extension ClusterSimulation {
  /// Whatever is full, what is there can be read to the end, by somebody who asks now and then.
  func checkReads() throws(Violation) {
    guard let healedAt, case .recovery = phase, oracle.configuration != nil else { return }
    let request = ClientRequest(client: .max, serial: 0, kind: .read)
    heap.push(.request(slot: dice.below(nodes.count), request), at: now)
    if lastRead + Self.readInterval < now, fullDisksLeaveNoQuorum || waitsForLostEntries { readableSince = now }
    guard max(healedAt, lastRead) + SmallDisks.longestSilence < now else { return }
    if readableSince + SmallDisks.longestSilence < now {
      throw Violation(.readable, "no read was answered since \(lastRead)")
    }
    guard coverage[.readsExcused] == 0 else { return }
    note("== no read is answered, which a stated limit excuses")
    coverage.hit(.readsExcused)
  }

  /// While reads are answered this often, nothing needs an excuse.
  private static let readInterval = UInt64.seconds(1)

  /// Whether every voter that could be elected has records for which no quorum has space, or waits for one that has. Nothing
  /// can be committed then, not even a deletion. With an odd number of voters that are all up, the middle log has both quorums.
  var fullDisksLeaveNoQuorum: Bool {
    let electable = nodes.filter { candidate in
      // A voter that is leaving stands for election until that is committed.
      let isVoter = [candidate.configuration, oracle.configuration].contains {
        $0?.configuration.isVoter(candidate.peer) == true
      }
      return candidate.isRunning && isVoter
        && candidate.accepts(logOf: candidate) && hasQuorum(for: candidate) { $0.accepts(logOf: candidate) }
    }
    let followed = electable.filter { candidate in hasQuorum(for: candidate) { $0.hasSpace(forLogOf: candidate) } }
    guard followed.count < electable.count else { return false }
    return !followed.contains { candidate in
      hasQuorum(for: candidate) { $0.accepts(logOf: candidate) && !awaitsLongerLog($0, than: candidate) }
    }
  }

  private func hasQuorum(for candidate: SimulatedNode, where helps: (SimulatedNode) -> Bool) -> Bool {
    candidate.configuration?.configuration.hasQuorum { voter in
      let node = nodes[SimulatedNode.slot(of: voter.id)]
      return node.peer == voter && node.isRunning && helps(node)
    } ?? false
  }

  /// After a loss of power, a voter withholds its vote while a member has a longer log, but for no longer than the plan's wait.
  private func awaitsLongerLog(_ voter: SimulatedNode, than candidate: SimulatedNode) -> Bool {
    guard let healedAt, now < healedAt + plan.longestWaitForLog, voter.storage.isTailUnverified else { return false }
    return nodes.contains { other in
      other.isRunning && voter.configuration?.configuration[other.peer] != nil
        && other.storage.end.lastEntry > candidate.storage.end.lastEntry
    }
  }
}

extension SimulatedNode {
  /// Whether the log is recent enough for this node's vote. The node votes as if it still had the entries that it has lost.
  fileprivate func accepts(logOf candidate: SimulatedNode) -> Bool {
    let end = candidate.storage.end.lastEntry
    if let loss, !loss.isRepaired, end < loss.before.end.lastEntry { return false }
    return end >= storage.end.lastEntry
  }

  fileprivate func hasSpace(forLogOf leader: SimulatedNode) -> Bool {
    let start = leader.storage.start.nextIndex
    let missing = leader.storage.read(from: start, maximumBytes: .max).filter {
      $0.kind == .records && $0.index >= storage.start.nextIndex && storage.term(at: $0.index) != $0.term
    }
    guard !missing.isEmpty else { return true }
    // A snapshot replaces a log that ends before the leader's starts.
    let free = smallDisk?.freeBytes(beside: storage.end.nextIndex < start ? 0 : storage.byteCount) ?? .max
    return missing.reduce(SmallDisks.returningBytes) { $0 + $1.byteCount } <= free
  }
}
