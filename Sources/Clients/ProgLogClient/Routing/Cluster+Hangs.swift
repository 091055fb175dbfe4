extension Cluster {
  /// Runs a call, and cancels it if its server hangs while another could take it, or is silent for too long.
  ///
  /// - Parameters:
  ///   - timeout: `nil`: none.
  ///   - mayLeave: whether the call may be given up for another server at this moment.
  /// - Throws: what `call` throws, or ``ProgressWatch/TimedOut``.
  func unlessHung<Result: Sendable>(
    _ node: Node, _ route: Route, timeout: Duration?, patience: Int, mayLeave: @escaping @Sendable () -> Bool,
    _ call: @escaping @Sendable () async throws -> Result
  ) async throws -> Result {
    try await withThrowingTaskGroup(of: Result.self) { group in
      let tracker = CallTracker.current ?? CallTracker()
      group.addTask { try await tracker.ensuringCancellation(by: { self.pool.discard(node) }, call) }
      group.addTask {
        if patience > 1 { try await Task.sleep(for: self.configuration.suspicionDelay * (patience - 1)) }
        try await self.awaitHang(of: node, route, while: mayLeave)
        throw ProgressWatch.TimedOut()
      }
      if let timeout {
        group.addTask {
          try await node.link.sleep(for: timeout)
          throw ProgressWatch.TimedOut()
        }
      }
      defer { group.cancelAll() }
      guard let result = try await group.next() else { preconditionFailure("a call to \(node.address) has no task") }
      return result
    }
  }

  /// Returns when another server answers a question that `node` was asked first and, for a call to the leader, names another leader.
  /// A server that only takes its time with a call still answers the question, and keeps the call.
  ///
  /// - Parameter isWaiting: no question is asked while it is false.
  /// - Throws: `CancellationError`.
  func awaitHang(of node: Node, _ route: Route, while isWaiting: () -> Bool) async throws {
    var pause = self.configuration.suspicionDelay
    while true {
      // A reader stays while its records come. A leader that has a successor is of no use, whatever still moves.
      if route == .reader { try await node.link.sleep(for: pause) } else { try await Task.sleep(for: pause) }
      pause = self.configuration.suspicionDelay
      guard isWaiting(), let answer = await self.answerAhead(of: node.address) else { continue }
      let hasSuccessor = ClusterServer.successor(of: node.address, among: answer.servers) != nil
      if route == .reader || hasSuccessor, isWaiting() { return }
      // The others are about to elect a leader.
      pause = ServerQuestion.stagger
    }
  }
}

extension ClusterServer {
  /// The leader, unless there is none or it has that address.
  static func successor(of address: NodeAddress, among servers: [ClusterServer]) -> ClusterServer? {
    servers.first { $0.isLeader && (try? NodeAddress(parsing: $0.address)) != address }
  }
}
