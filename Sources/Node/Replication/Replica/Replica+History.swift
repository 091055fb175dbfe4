import CommitLog
import CoreMetrics
import LogFormat
import Logging
import Raft
import ReplicaInterface
import ReplicatedState

/// Keeps a member from following a leader whose log has another history, as after a voter was put back from a copy.
extension Replica {
  static let divergence = "the leader lacks entries that are committed here, so this node takes nothing from it"

  static let divergenceRemedy =
    "the leader's log was cut or put back, and this node may have the last copy of those records. Copy its data "
    + "directory, from which 'logctl log dump --salvage' prints them, and then replace the node: "
    + "see docs/operating/disks.md"

  /// Has a leader's history precede `message` on its connection.
  func tellHistory(before message: Message) {
    // A sole voter leads before it has a transport.
    guard message.term != state.peers.toldTerm, state.ask({ $0.leads }), let transport = state.peers.transport else {
      return
    }
    // The state is not known while the log is being cut. The next message then tries again.
    guard let derived = state.views.proposed.state, derived.terms.runs.last?.term == message.term else { return }
    state.peers.toldTerm = message.term
    transport.setPreface(LeaderHistory.messages(for: derived.terms) { derived.termOrigins[$0] })
  }

  func stopTellingHistory() {
    if state.peers.toldTerm.take() != nil { state.peers.transport?.setPreface([]) }
  }

  func compare(with history: LeaderHistory) {
    // The right directory may be back, in the very term that this node refuses. A later term makes its leader begin another.
    if state.readers.hasDiverged, let earlier = state.peers.heardHistory, history.reusesTerm(of: earlier) {
      step(.contradicted(in: history.term.advanced(by: 1)))
    }
    if history.isLastPart { state.peers.heardHistory = history }
    let origins = (state.views.proposed.state ?? log.derivedState).termOrigins
    guard history.contradicts(committed: state.ask({ $0.lastCommitted }), origin: { origins[$0] }) else { return }
    step(.contradicted(in: history.term))
  }

  /// Call it after each step of the core.
  func reviewDivergence() {
    let hasDiverged = state.ask { $0.hasDiverged }
    guard exchange(&state.readers.hasDiverged, with: hasDiverged) != hasDiverged else { return }
    metrics.diverged.record(hasDiverged ? 1 : 0)
    if hasDiverged { logger.error("\(Self.divergence)", metadata: ["what_to_do": "\(Self.divergenceRemedy)"]) }
    noteCommitted()
    reportFreshness()
    reportHealth()
  }
}
