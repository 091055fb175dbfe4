import Broker
import LogFormat
import NIOCore
import Raft
import ReplicatedState
import Replication
import SimulatorCore

extension World: ClientWorld {
  var now: NIODeadline { scheduler.now }

  var bootstrapServers: [String] { cluster.nodes.map { Server.kafkaAddress(of: $0.host) } }

  var frontServers: [String] {
    cluster.settings.hasOneAddress ? cluster.nodes.map { Server.frontAddress(of: $0.host) } : []
  }

  var isSound: Bool { !nemesis.isActive && lastingFault.victims.isEmpty && lastingFault.isHealthy }

  var checksAccess: Bool { cluster.settings.checksAccess }
  var maximumStaleness: TimeAmount { cluster.settings.maximumStaleness }
  var hasFetchSessions: Bool { cluster.settings.hasFetchSessions }
  var isTiered: Bool { cluster.settings.localBytes > 0 }

  var lastinglyFaulty: [String] { lastingFault.victims.map { Server.kafkaAddress(of: $0.host) } }

  var purgesEarly: Bool { files.purgesEarly }

  var clockSkew: TimeAmount { .milliseconds(2 * Int64(cluster.settings.clockErrorMilliseconds)) + stampError }

  var lastArrival: NIODeadline { cluster.clients.lastArrival }

  var commitIndex: LogIndex {
    cluster.nodes.compactMap(\.server?.status.commitIndex).reduce(cluster.committedAtExit, max)
  }

  func progress(of address: String) -> NodeProgress? {
    let node = node(at: address)
    return node.server.map { server in
      NodeProgress(life: node.lives, applied: server.process.loop.enter { server.replica.appliedIndex })
    }
  }

  func termAsLeader(of address: String) -> Term? {
    node(at: address).server.flatMap { server in server.process.loop.enter { server.replica.termAsLeader } }
  }

  func replaceLeader() { nemesis.replaceLeader() }

  func random(below bound: Int) -> Int { scheduler.dice.below(bound) }

  func schedule(in delay: TimeAmount, _ action: @escaping () -> Void) { scheduler.schedule(in: delay, action) }

  func connect(
    to address: String, as user: String?, receive: @escaping (ByteBuffer) -> Void, closed: @escaping () -> Void
  ) -> any ClientConnection {
    let front = frontServers.firstIndex(of: address)
    return cluster.clients.connect(
      to: front ?? node(at: address).host, as: user, atFront: front != nil, receive: receive, closed: closed)
  }

  func call<Answer>(
    _ address: String, _ request: @escaping (Broker, Caller, @escaping (Answer) -> Void) -> Void,
    completion: @escaping (Answer?) -> Void
  ) {
    let node = node(at: address)
    cluster.clients.call(node.server, at: node.host, request, completion: completion)
  }

  func callAnyMember<Answer>(
    _ address: String, as user: String?, _ request: @escaping (Broker, Caller, @escaping (Answer) -> Void) -> Void,
    completion: @escaping (Answer?) -> Void
  ) {
    let server = node(at: address).server
    call(address) { [calls = cluster.balancedCalls] (_, _, answer: @escaping (Answer?) -> Void) in
      guard let server else { return answer(nil) }
      calls.call(
        at: server, as: Caller(identity: server.principal(user)?.identity, address: nil), request, completion: answer)
    } completion: {
      completion($0.flatMap { $0 })
    }
  }

  private func node(at address: String) -> Node {
    let host = bootstrapServers.firstIndex(of: address)
    if host == nil { fail("metadata names the nodes", "a client was sent to \(address)") }
    return cluster.nodes[host ?? 0]
  }

  func note(_ text: @autoclosure () -> String) { recorder.note(text()) }

  func cover(_ situation: String) { recorder.cover(situation) }

  func fail(_ check: String, _ what: String) { recorder.fail(check, what) }
}
