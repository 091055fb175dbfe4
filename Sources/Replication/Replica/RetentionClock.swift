import CommitLog
import LogFormat

/// The time by which a node judges how old records are.
///
/// A clock that is years ahead makes everything too old at once, and nobody notices before all is gone. So a clock that leaps ahead, or is
/// ahead of those of the leaders that this node has followed, is believed when it has said so for a while; until then time goes on from
/// where it was. A clock that is behind keeps records for longer, which does no harm.
///
/// A value type without I/O.
struct RetentionClock {
  /// At the last look.
  private var last: (time: Timestamp, uptime: Duration)?
  private var lastNewest: Timestamp?
  /// Since when the clock has been ahead of what is believed.
  private var aheadSince: Duration?

  /// An hour: time for NTP, or for somebody who reads the warning.
  static let gracePeriod = Duration.seconds(3600)

  /// - Parameters:
  ///   - clock: the node's.
  ///   - uptime: by a clock that nobody sets.
  ///   - newest: the append time of the log's newest batch, on a node that follows; nil on a leader, which stamps them itself.
  /// - Returns: the time to go by.
  mutating func advance(clock: Timestamp, uptime: Duration, following newest: Timestamp?) -> Timestamp {
    let time = believedTime(clock, uptime, newest)
    last = (time, uptime)
    lastNewest = newest
    return time
  }

  private mutating func believedTime(_ clock: Timestamp, _ uptime: Duration, _ newest: Timestamp?) -> Timestamp {
    guard let last else { return clock }
    let passed = uptime - last.uptime
    var expected = last.time.advanced(by: passed)
    if let newest, lastNewest != nil, newest != lastNewest {
      // It came since the last look, so that its leader's clock says no more than this now.
      expected = newest.advanced(by: passed)
      aheadSince = nil
    }
    guard clock > expected.believable else {
      aheadSince = nil
      return clock
    }
    let since = aheadSince ?? uptime
    aheadSince = since
    guard uptime - since >= Self.gracePeriod else { return expected }
    aheadSince = nil
    return clock
  }
}

/// A problem with a clock, to be logged.
enum ClockFinding: Equatable {
  /// This node's clock is not believed.
  case ahead(seconds: Int64)
  /// Batches in the log have times that have not come yet.
  case logAhead(seconds: Int64)
  /// The newest batch is older than those before it.
  case leaderBehind(seconds: Int64)

  static func findings(clock: Timestamp, believed: Timestamp, _ times: LogTimes) -> [ClockFinding] {
    var findings: [ClockFinding] = []
    if clock > believed.believable { findings.append(.ahead(seconds: clock.seconds(after: believed))) }
    guard let latest = times.latest else { return findings }
    if latest > believed.believable {
      findings.append(.logAhead(seconds: latest.seconds(after: believed)))
    } else if let newest = times.newest, latest > newest.believable {
      findings.append(.leaderBehind(seconds: latest.seconds(after: newest)))
    }
    return findings
  }

  /// Whether it is the same matter, though its measure may be another.
  func isSameMatter(as other: ClockFinding) -> Bool {
    switch (self, other) {
    case (.ahead, .ahead), (.logAhead, .logAhead), (.leaderBehind, .leaderBehind): true
    default: false
    }
  }
}

extension ClockFinding: CustomStringConvertible {
  var description: String {
    switch self {
    case .ahead(let seconds):
      "this node's clock jumped \(seconds) s ahead, or is that far ahead of its leader's: correct it; retention by age "
        + "ignores it for an hour"
    case .logAhead(let seconds):
      "records in the log have append times up to \(seconds) s ahead of this node's clock: a leader's clock was wrong, "
        + "or this one is behind; retention ignores those times"
    case .leaderBehind(let seconds):
      "the newest record's append time is \(seconds) s before that of earlier ones: its leader's clock is behind, or "
        + "an earlier leader's was ahead"
    }
  }
}

extension Timestamp {
  fileprivate func seconds(after other: Timestamp) -> Int64 { (microseconds - other.microseconds) / 1_000_000 }
}
