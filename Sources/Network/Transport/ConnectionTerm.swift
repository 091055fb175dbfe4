package import NIOCore

/// An event in the pipeline of a connection whose certificate is about to end. Its protocol should have it replaced, without
/// failing a request. It can come more than once.
package struct ConnectionEnding: Sendable {
  /// The connection is closed when this time is over, whatever it carries.
  package let timeLeft: TimeAmount

  package init(timeLeft: TimeAmount) { self.timeLeft = timeLeft }
}

/// When a connection with a certificate is asked to end, and when it is closed. It is a value.
///
/// As with a token, the time of day counts only at the start. So a clock that jumps ahead does not cut a server off.
struct ConnectionTerm {
  enum Action: Equatable {
    case announce(timeLeft: TimeAmount)
    case close
  }

  /// It outlasts the longest long poll, and the intervals at which servers and our clients read their files.
  private static let longestNotice = TimeAmount.minutes(2)
  /// A peer that has not renewed its certificate comes back with the same one. Each notice is at most half of the time that is
  /// left, and none is shorter than this, so that happens only a few times.
  private static let shortestNotice = TimeAmount.milliseconds(500)
  /// Notices are shorter by up to this part, because many connections may have the same certificate.
  private static let spread = 0.25
  /// A connection has this long once its certificate is no longer accepted. Its owner may have a new one by then, and requests
  /// under way. It is also the interval at which servers read their files.
  static let grace = TimeAmount.seconds(10)

  private var end: NIODeadline
  private var announcement: NIODeadline?

  /// - Parameter random: from 0 to less than 1.
  init(lasting time: TimeAmount, from now: NIODeadline, random: Double) {
    end = now + time
    let notice = min(Self.longestNotice, time.part(0.5)).part(1 - Self.spread * random)
    announcement = notice >= Self.shortestNotice ? end - notice : nil
  }

  /// When ``step(at:)`` next has something to do.
  var due: NIODeadline { announcement ?? end }

  /// The certificate is no longer accepted.
  mutating func withdraw(at now: NIODeadline) {
    guard now + Self.grace < end else { return }
    end = now + Self.grace
    announcement = now
  }

  mutating func step(at now: NIODeadline) -> Action? {
    guard now >= due else { return nil }
    announcement = nil
    return now >= end ? .close : .announce(timeLeft: end - now)
  }
}

extension TimeAmount {
  /// - Parameter share: from 0 to 1.
  package func part(_ share: Double) -> TimeAmount { .nanoseconds(Int64(Double(nanoseconds) * share)) }
}
