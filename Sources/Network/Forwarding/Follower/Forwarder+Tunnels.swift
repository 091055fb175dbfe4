import LogFormat
import Logging
package import NIOCore
package import Transport

/// A *tunnel* carries the bytes of one Kafka connection unread, so that its TLS and its login end at the leader.
extension Forwarder {
  /// Each attempt costs the leader a TLS handshake.
  private static let pauseAfterRefusal = TimeAmount.milliseconds(250)

  /// Joins a client's socket to the leader. The socket may be on any event loop, and must not be read until this completes.
  ///
  /// - Parameter listener: is passed to the leader's ``ForwardingServer/findTunnelEnd``.
  /// - Returns: false if the socket is left to this node, which leads or has found no leader with that listener.
  package func tunnel(
    _ client: any Channel, to listener: String?, lease: ConnectionLease, keeper: ConnectionKeeper
  ) -> EventLoopFuture<Bool> {
    let joined = eventLoop.makePromise(of: Bool.self)
    let lastChance = now + patience
    // A leader that starts or ends refuses too, so only a refusal that lasts is reported.
    var refusal: Logger.Metadata?
    func retry(in delay: TimeAmount = Self.waitInterval) {
      eventLoop.assumeIsolated().scheduleTask(in: delay) { attempt() }.futureResult.cascadeFailure(
        to: joined)
    }
    func attempt() {
      let decision = decision
      if now >= lastChance, var metadata = refusal {
        metadata["what_to_do"] = "give all members this listener"
        warn("the leader does not take the clients of a Kafka listener", metadata)
      }
      guard decision != .here, now < lastChance, client.isActive, let address = lease.client else {
        return joined.succeed(false)
      }
      // A socket that is being dialed is not in the table yet, and comes out of the reserve.
      guard dialedTunnels < keeper.budget.forwardedCalls else { return retry() }
      guard case .leader(let term) = decision, var handshake = makeHandshake() else { return retry() }
      handshake.greeting.client = address
      handshake.greeting.wantsLogin = true
      handshake.greeting.listener = listener
      dialedTunnels += 1
      join(client, lease, by: handshake, keeper).hop(to: eventLoop).assumeIsolated().whenComplete { [self] result in
        dialedTunnels -= 1
        switch result {
        case .success(let tunnel):
          tunnelCount += 1
          tunnel.closeFuture.hop(to: eventLoop).assumeIsolated().whenComplete { _ in self.tunnelCount -= 1 }
          watch(client, of: term) { client.closeAtOnce() }
          joined.succeed(true)
        // The leader still takes calls and the clients of other listeners, so the route to it stays.
        case .failure(LeaderHandshake.Failure.refused(let reason)) where listener != nil:
          refusal = ["leader": "\(handshake.leader)", "listener": "\(listener ?? "")", "why": "\(reason)"]
          retry(in: Self.pauseAfterRefusal)
        case .failure(let failure as LeaderHandshake.Failure):
          note(failure, of: handshake)
          retry()
        case .failure(let error): joined.fail(error)
        }
      }
    }
    attempt()
    return joined.futureResult
  }

  private func join(
    _ client: any Channel, _ lease: ConnectionLease, by handshake: LeaderHandshake, _ keeper: ConnectionKeeper
  ) -> EventLoopFuture<any Channel> {
    let promise = client.eventLoop.makePromise(of: (any Channel).self)
    client.eventLoop.execute { [dialer] in
      handshake.run(with: dialer, on: client.eventLoop) { result in
        promise.completeWith(
          Result {
            let connection = try result.get()
            do { try Self.count(connection.channel, beside: lease, keeper) } catch {
              connection.close()
              throw error
            }
            connection.leavePipeline()
            try TunnelHandler.join(client, connection.channel)
            return connection.channel
          })
      }
    }
    return promise.futureResult
  }

  /// Counts both sockets of a tunnel for its user. Until the leader names that, they wait as any connection does before its login.
  private static func count(_ tunnel: any Channel, beside lease: ConnectionLease, _ keeper: ConnectionKeeper) throws {
    let tunnelLease = keeper.admit(tunnel, on: .kafka)
    if let client = lease.client { tunnelLease.attribute(to: client) }
    func activate(user: String?) throws {
      if let refusal = lease.activate(user: user) ?? tunnelLease.activate(user: user) { throw refusal }
    }
    try tunnel.pipeline.syncOperations.addHandler(TunnelLoginReader(onLogin: activate))
  }
}
