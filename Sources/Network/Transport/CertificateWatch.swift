import Basics
package import Certificates
import FoundationEssentials
package import Logging
import NIOCore
import Synchronization

/// Ends each connection with the certificate that its peer has shown: the shell of ``ConnectionTerm``. Any thread may call it.
///
/// It works below the protocols, so none of them can forget it, and no request pays for it. One timer serves all connections,
/// because NIO looks through all timers to cancel one, which every Fetch does.
package final class CertificateWatch: Sendable {
  /// Says why the certificate is revoked, if it is.
  package typealias Revocation = @Sendable (CertificateIdentity) -> String?

  struct Connection {
    let channel: any Channel
    let peer: CertificateIdentity
    let validity: ChainValidity
    /// They have the authorities that the peer depends on.
    let files: ReloadableTLS
    let onEnding: @Sendable (ConnectionEnding) -> Void
  }

  private struct Entry {
    let connection: Connection
    var term: ConnectionTerm
    /// Why the peer is no longer accepted, apart from the time.
    var refusal: String?
  }

  private struct State {
    var entries: [ObjectIdentifier: Entry] = [:]
    var timer: (due: NIODeadline, task: Scheduled<Void>)?
    var throttle = LogThrottle()
  }

  /// Each look goes through all connections, so they are at least this far apart.
  private static let shortestInterval = TimeAmount.milliseconds(50)
  /// In seconds. A certificate may last until the year 9999, which a `TimeAmount` cannot hold.
  private static let longestTerm: Double = 100 * 365 * 24 * 60 * 60

  let revocation: Revocation
  private let logger: Logger
  private let state = Mutex(State())

  package init(logger: Logger, revocation: @escaping Revocation) {
    self.logger = logger
    self.revocation = revocation
  }

  /// Call it on the connection's event loop, once the handshake is through.
  func add(_ connection: Connection, until end: Date) {
    let channel = connection.channel
    let key = ObjectIdentifier(channel)
    let time = TimeAmount.seconds(1).part(min(end.timeIntervalSinceNow, Self.longestTerm))
    let entry = Entry(connection: connection, term: .init(lasting: time, from: .now(), random: .random(in: 0..<1)))
    state.withLock { state in
      state.entries[key] = entry
      schedule(entry.term.due, on: channel.eventLoop, &state)
    }
    channel.closeFuture.whenComplete { _ in self.state.withLock { $0.entries[key] = nil } }
  }

  /// Ends the connections whose authority is no longer trusted, or whose certificate is revoked. Call it after reading the files.
  package func review() {
    var trusted: [ObjectIdentifier: Set<ArraySlice<UInt8>>] = [:]
    for connection in state.withLock({ $0.entries.values.map(\.connection) }) {
      let keys = trusted[ObjectIdentifier(connection.files)] ?? connection.files.current.material.trust.keys
      trusted[ObjectIdentifier(connection.files)] = keys
      let isTrusted = keys.contains(connection.validity.authorityKey)
      guard let refusal = isTrusted ? revocation(connection.peer) : "its authority is no longer trusted" else {
        continue
      }
      let key = ObjectIdentifier(connection.channel)
      state.withLock { state in
        state.entries[key]?.refusal = refusal
        state.entries[key]?.term.withdraw(at: .now())
        schedule(.now(), on: connection.channel.eventLoop, &state)
      }
    }
  }

  private func schedule(_ time: NIODeadline, on loop: any EventLoop, _ state: inout State) {
    let due = max(time, .now() + Self.shortestInterval)
    guard due < state.timer?.due ?? .distantFuture else { return }
    state.timer?.task.cancel()
    state.timer = (due, loop.scheduleTask(deadline: due) { [weak self] in self?.look() })
  }

  private func look() {
    let now = NIODeadline.now()
    let steps = state.withLock { state in
      var steps: [(Entry, ConnectionTerm.Action)] = []
      for key in state.entries.filter({ $0.value.term.due <= now }).keys {
        guard let action = state.entries[key]?.term.step(at: now), let entry = state.entries[key] else { continue }
        steps.append((entry, action))
        if action == .close { state.entries[key] = nil }
      }
      state.timer = nil
      if let next = state.entries.values.min(by: { $0.term.due < $1.term.due }) {
        schedule(next.term.due, on: next.connection.channel.eventLoop, &state)
      }
      return steps
    }
    for (entry, action) in steps {
      switch action {
      case .announce(let timeLeft): entry.connection.onEnding(ConnectionEnding(timeLeft: timeLeft))
      case .close: close(entry)
      }
    }
  }

  private func close(_ entry: Entry) {
    let connection = entry.connection
    let address = connection.channel.remoteAddress
    connection.channel.closeAtOnce()
    guard let leftOut = state.withLock({ $0.throttle.admit(at: .now()) }) else { return }
    logger.notice(
      "closed a connection with the end of its certificate",
      metadata: [
        "subject": "\(connection.peer.distinguishedName)", "peer": "\(address.map { "\($0)" } ?? "unknown")",
        "why": "\(entry.refusal ?? "a certificate has expired")", "left_out": "\(leftOut)",
        "what_to_do": "if it cannot connect again, give it a new certificate",
      ])
  }
}
