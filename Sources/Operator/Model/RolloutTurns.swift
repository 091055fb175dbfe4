import KubernetesClient

/// A new template of a log's pods that is still to be applied.
struct TemplateChange: Sendable, Hashable {
  /// The fingerprint of the StatefulSet that has it.
  var template: String
  /// Whether a person has changed the ProgLog since it was last looked at: the template may follow from that.
  var isSpecNew = false
  /// Whether a server has been down for longer than pods take to come up: the new template may repair it.
  var isRecovery = false
}

/// Which logs restart their servers for a change that comes from the operator itself, its default image or its template of pods: one after the
/// other, and none after one that does not come back. One that is blocked while it serves gives up its turn. What a person asks for, and what is down, never waits.
///
/// The StatefulSets say which log is under way, so that a process that has just started begins nothing beside it: it grants no turn before
/// it has looked at every log once.
struct RolloutTurns: Sendable, Hashable {
  enum Turn: Sendable, Hashable {
    /// Nothing that waits for its turn is to be done.
    case none
    /// The log may restart its servers now.
    case granted
    /// Why it may not yet, in a clause.
    case waiting(String)
  }

  /// A log's need for a rollout, as it was last observed.
  struct Wish: Sendable, Hashable {
    var change: TemplateChange?
    /// Whether servers are still to come back from a change that had its turn.
    var isUnderWay = false
    /// Whether all its servers are ready, although some still have their former template.
    var isIdle = false
  }

  private struct Verdict: Hashable {
    var template: String
    var isOurs: Bool
  }

  /// After so long those that wait say for whom. In seconds; most logs are back before, and to name each in the status of all others would
  /// be a write for each of them.
  static let usualLength: Int64 = 300

  /// A log whose servers stay ready for this long is blocked: the next restart otherwise follows within seconds.
  static let longestIdle: Int64 = 30

  /// Logs that this process has not looked at yet.
  private var unseen: Set<ObjectKey>
  /// Since when. In seconds since 1970.
  private var underWay: [ObjectKey: Int64] = [:]
  private var idleSince: [ObjectKey: Int64] = [:]
  private var waiting: Set<ObjectKey> = []
  /// Whether the change that a log is to get is the operator's own: not to be told any more once its status has seen the spec.
  private var verdicts: [ObjectKey: Verdict] = [:]

  /// - Parameter logs: all that there are.
  init(_ logs: Set<ObjectKey>) { unseen = logs }

  /// Whose turn it is, by what was just seen of a log.
  mutating func turn(of log: ObjectKey, _ look: Wish, at time: Int64) -> Turn {
    unseen.remove(log)
    waiting.remove(log)
    idleSince[log] = look.isUnderWay && look.isIdle ? idleSince[log] ?? time : nil
    guard let change = look.change else {
      let isBlocked = time - (idleSince[log] ?? time) >= Self.longestIdle
      verdicts[log] = nil
      underWay[log] = look.isUnderWay && !isBlocked ? underWay[log] ?? time : nil
      return .none
    }
    let known = verdicts[log].flatMap { $0.template == change.template ? $0 : nil }
    let verdict = known ?? Verdict(template: change.template, isOurs: !change.isSpecNew)
    verdicts[log] = verdict
    guard verdict.isOurs, !change.isRecovery else {
      underWay[log] = nil
      return .none
    }
    if let obstacle = obstacle(for: log, at: time) {
      waiting.insert(log)
      return .waiting(obstacle)
    }
    underWay[log] = underWay[log] ?? time
    return .granted
  }

  private func obstacle(for log: ObjectKey, at time: Int64) -> String? {
    let others = underWay.filter { $0.key != log }
    guard !others.isEmpty || !unseen.isEmpty else { return nil }
    let late = others.filter { time - $0.value >= Self.usualLength }.min { "\($0.key)" < "\($1.key)" }
    guard let late else { return "one ProgLog at a time" }
    let since = OperatorClock { late.value }.text()
    return
      "ProgLog \(late.key), updating since \(since), has a server that has not come up with this change: see its status"
  }

  /// The log cannot use its turn: the API server refuses the change, say, or somebody has paused it. It asks again when it is looked at next.
  mutating func decline(_ log: ObjectKey) { underWay[log] = nil }

  /// One that is gone, or that is not ours to serve.
  mutating func forget(_ log: ObjectKey) {
    unseen.remove(log)
    underWay[log] = nil
    idleSince[log] = nil
    waiting.remove(log)
    verdicts[log] = nil
  }

  /// The log that is to be looked at since nobody has the turn; nil: somebody has, or nobody waits. Each is named once.
  mutating func next() -> ObjectKey? {
    guard underWay.isEmpty, unseen.isEmpty, let next = waiting.min(by: { "\($0)" < "\($1)" }) else { return nil }
    waiting.remove(next)
    return next
  }
}
