import KubernetesClient

/// Decides what the operator's log says about one ProgLog's steps. A value.
///
/// The status and the events have every step. The log is read by a person, so like steps share a line, and a wait is told once.
struct Journal: Sendable {
  struct Line: Equatable {
    var message: String
    var reason: Step.Reason
    var because: String
    var heldBackBy: String?
  }

  private struct Wait {
    var since: Int64
    var lastSeen: Int64
    var told: (line: Line, time: Int64)?
  }

  /// Shorter waits are part of every change. In seconds.
  private static let shortestWait: Int64 = 3
  /// A wait is told again only if its cause has changed, and after so many seconds. One that returns within them is the same wait.
  private static let quietSeconds: Int64 = 30
  /// More objects in a line are counted.
  private static let objectsNamed = 12

  private var waits: [Step.Reason: Wait] = [:]

  /// The lines for the steps that one pass has taken.
  static func lines(taken steps: [Step]) -> [Line] {
    var groups: [[Step]] = []
    for step in steps {
      if let index = groups.firstIndex(where: { $0[0].sharesLine(with: step) }) {
        groups[index].append(step)
      } else {
        groups.append([step])
      }
    }
    return groups.map { group in
      let verb = group.allSatisfy { $0.verb == group[0].verb } ? group[0].verb : "update"
      return line(group.count == 1 ? group[0].title : "\(verb) \(names(of: group))", group[0])
    }
  }

  /// The lines for what a plan waits for.
  ///
  /// - Parameter time: in seconds since 1970.
  mutating func lines(planned steps: [Step], at time: Int64) -> [Line] {
    // Users' steps are told with their status, and refusals as warnings.
    let waiting = steps.filter { $0.user == nil && $0.refusal == nil && !$0.isExecutable && !$0.isRefused }
    let groups = Dictionary(grouping: waiting, by: \.reason)
    waits = waits.filter {
      groups[$0.key] != nil || $0.value.told != nil && time - $0.value.lastSeen < Self.quietSeconds
    }
    return groups.sorted { $0.key.rawValue < $1.key.rawValue }.compactMap { reason, steps in
      var wait = waits[reason] ?? Wait(since: time, lastSeen: time)
      wait.lastSeen = time
      defer { waits[reason] = wait }
      let (first, names) = (steps[0], Self.names(of: steps))
      let held = steps.count == 1 ? first.title : "\(first.verb) \(names)"
      let line = Self.line(first.isWaiting ? "waiting for \(names)" : "held back: \(held)", first)
      let isChanged =
        wait.told.map { $0.line != line && time - $0.time >= Self.quietSeconds }
        ?? (time - wait.since >= Self.shortestWait)
      guard isChanged else { return nil }
      wait.told = (line, time)
      return line
    }
  }

  private static func line(_ message: String, _ step: Step) -> Line {
    Line(message: message, reason: step.reason, because: step.because, heldBackBy: step.heldBackBy)
  }

  private static func names(of steps: [Step]) -> String {
    let more = steps.count - objectsNamed
    return steps.prefix(objectsNamed).map { "\($0.object)" }.joined(separator: ", ")
      + (more > 0 ? " and \(more) more" : "")
  }
}

extension Step {
  fileprivate func sharesLine(with other: Step) -> Bool {
    if case .administer = action { return false }
    // A new address changes certificates, users' Secrets and the ConfigMap.
    let followers: Set<Reason> = [.certificateNamesChanged, .addressChanged, .outdated]
    if followers.isSuperset(of: [reason, other.reason]) { return true }
    return verb == other.verb && reason == other.reason && (because == other.because || reason == .configurationPending)
  }
}
