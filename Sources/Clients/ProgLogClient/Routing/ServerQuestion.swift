import GRPCCore
import ProgLogAPI

/// Asks who the servers are: one after the other, and the next one soon when one takes its time.
struct ServerQuestion: Sendable {
  /// Who the servers are, as one of them knows.
  struct Answer: Sendable {
    /// Empty: the one who told is in no cluster.
    var servers: [ClusterServer]
    var teller: ConnectionPool.Target
  }

  private enum Event: Sendable {
    case answer([ClusterServer], from: ConnectionPool.Target)
    case failure(ProgLogError)
    case candidates([ConnectionPool.Target])
    case timeToAskTheNext
  }

  /// The delay before the next server is asked: enough for a healthy server to answer, and so short that a dead one
  /// among the first goes unnoticed.
  static let stagger = Duration.milliseconds(250)

  let pool: ConnectionPool
  /// Servers that have been told of: they are asked over the connection that they have, whatever their names stand for.
  let known: Set<NodeAddress>
  /// The addresses that are meant to lead to this cluster: the seeds, and those at which it has answered.
  let ownAddresses: Set<NodeAddress>
  /// For each one that is asked.
  let timeout: Duration

  /// - Returns: the first answer that names somebody, else an empty one, else why there is none.
  func ask(_ candidates: [NodeAddress]) async -> Result<Answer, Discovery.Failure> {
    await withTaskGroup(of: Event.self) { group in
      var waiting = candidates[...]
      var targets: [ConnectionPool.Target] = []
      var asked: Set<ConnectionPool.Target> = []
      var underWay = 0
      var loner: ConnectionPool.Target?
      var failure: ProgLogError?
      var hasTimedOut = false
      func next() {
        while let target = targets.popLast() {
          guard asked.insert(target).inserted else { continue }
          underWay += 1
          group.addTask { await self.ask(target) }
          return
        }
        guard let address = waiting.popFirst() else { return }
        underWay += 1
        group.addTask { await self.targets(of: address) }
      }
      func nextLater() {
        group.addTask {
          try? await Task.sleep(for: Self.stagger)
          return .timeToAskTheNext
        }
      }
      next()
      nextLater()
      while underWay > 0, let event = await group.next() {
        switch event {
        case .timeToAskTheNext:
          if Task.isCancelled { continue }
          next()
          if !waiting.isEmpty || !targets.isEmpty { nextLater() }
          continue
        case .candidates(let found): targets = found.reversed() + targets
        case .answer(let servers, let teller) where !servers.isEmpty:
          group.cancelAll()
          return .success(Answer(servers: servers, teller: teller))
        case .answer(_, let teller): loner = teller
        case .failure(let error):
          if failure == nil || error.isOfUnexpectedCluster { failure = error }
          if case .deadlineExceeded = error { hasTimedOut = true }
        }
        underWay -= 1
        next()
      }
      group.cancelAll()
      if let loner { return .success(Answer(servers: [], teller: loner)) }
      return .failure(Discovery.Failure(cause: failure ?? .closed, hasTimedOut: hasTimedOut))
    }
  }

  private func targets(of address: NodeAddress) async -> Event {
    if self.known.contains(address) { return .candidates([.init(address: address)]) }
    do {
      let host = address.isNumeric ? nil : address.host
      let found = try await SeedLookup.addresses(of: address)
      return .candidates(found.map { ConnectionPool.Target(address: $0, serverName: host) })
    } catch {
      return .failure(.unreachable(address: address.description, cause: "\(error)"))
    }
  }

  private func ask(_ target: ConnectionPool.Target, mayRepeat: Bool = true) async -> Event {
    let tracker = CallTracker()
    let isOwn = target.serverName != nil || self.ownAddresses.contains(target.address)
    var asked: Node?
    do {
      let node = try self.pool.nodeForQuestion(at: target)
      asked = node
      let servers = try await tracker.ensuringCancellation(
        by: { self.pool.discard(node) },
        {
          try await node.link.within(self.timeout) {
            try await node.check.servers(options: .defaults, tracker: tracker)
          }
        })
      // Behind a balancer, a new connection may reach a member that knows more.
      let isOfOneMember = servers.count { $0.address == target.address.description } == 1
      if !isOfOneMember, !servers.contains(where: \.isLeader) { self.pool.discard(node) }
      return .answer(servers, from: target)
    } catch {
      if let asked, !Task.isCancelled {
        // Another call has given the connection up, and that says nothing about the server.
        if mayRepeat, !self.pool.holds(asked), !(error is ProgressWatch.TimedOut) {
          return await self.ask(target, mayRepeat: false)
        }
        // The connection may be dead, or lead elsewhere than the next one would.
        self.pool.discard(asked)
      }
      let address = target.address.description
      // Advertised addresses may well mean other machines here. Only its own can show that the cluster was replaced.
      if !isOwn, let problem = UnexpectedCluster.explanation(of: error) {
        return .failure(.unreachable(address: address, cause: problem))
      }
      return .failure(
        ProgLogError(
          error, address: address, tls: asked?.tls, wasOpened: tracker.wasOpened, requested: nil, timeout: self.timeout)
      )
    }
  }
}
