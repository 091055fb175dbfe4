import GRPCCore
import ProgLogAPI

extension AdminClient {
  /// A node that takes no connection, and those to ask meanwhile who leads.
  struct Bypass: Sendable {
    var address: NodeAddress
    var others: [NodeAddress]
  }

  /// Ends a call for which there is no connection yet, because another node leads.
  struct Bypassed: Error, CustomStringConvertible {
    var leader: AdminError.LeaderHint

    var description: String { "it was slow to take the connection, and \(self.leader.name) leads" }
  }

  /// Asks the others, one more after each short delay, until one names a leader at another address.
  ///
  /// - Returns: `nil` once the call has its connection, or the task is cancelled.
  func successor(_ bypass: Bypass, unlessOpened tracker: CallTracker) async -> AdminError.LeaderHint? {
    let client = AdminClient(
      timeout: self.timeout, connectionTimeout: self.connectionTimeout, security: self.security, pin: self.pin)
    return await withTaskGroup(of: ClusterServer?.self) { group in
      for (number, other) in bypass.others.enumerated() {
        group.addTask {
          try? await Task.sleep(for: ServerQuestion.stagger * (number + 1))
          while !Task.isCancelled, !tracker.wasOpened {
            let servers = (try? await client.servers(at: other)) ?? []
            if let leader = ClusterServer.successor(of: bypass.address, among: servers) { return leader }
            try? await Task.sleep(for: ServerQuestion.stagger)
          }
          return nil
        }
      }
      defer { group.cancelAll() }
      for await case let leader? in group where !tracker.wasOpened {
        return AdminError.LeaderHint(name: leader.id, address: leader.address)
      }
      return nil
    }
  }

  private func servers(at address: NodeAddress) async throws -> [ClusterServer] {
    try await self.connect(address, changes: false) { connection, options in
      try await Log_V1_Log.Client(wrapping: connection).getServers(Log_V1_GetServersRequest(), options: options)
        .servers.map { ClusterServer(id: $0.id, address: $0.rpcAddr, isLeader: $0.isLeader) }
    }
  }

  /// The status of the first node that answers. Each is asked a short delay after the one before it.
  ///
  /// - Throws: what the first address failed with, when none answers.
  package func status(ofAny addresses: [NodeAddress]) async throws -> NodeReport {
    try await Self.firstAnswer(of: addresses) { try await self.status(of: $0) }
  }
}
