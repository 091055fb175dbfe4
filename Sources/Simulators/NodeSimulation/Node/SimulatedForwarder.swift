import KafkaServer
import NIOCore

/// Carries Kafka's requests from a member to the leader, in place of gRPC.
final class SimulatedForwarder: KafkaForwarder, @unchecked Sendable {  // Used on the scheduler's one thread.
  private static let timeout = TimeAmount.seconds(2)

  private unowned let cluster: Cluster
  private let host: Int
  private let process: SimulatedProcess

  init(_ cluster: Cluster, host: Int, process: SimulatedProcess) {
    self.cluster = cluster
    self.host = host
    self.process = process
  }

  func forward(_ request: ForwardedRequest, to leader: String, completion: @escaping (ForwardingOutcome) -> Void) {
    var pending = Optional(completion)
    let (scheduler, peers, host, loop) = (cluster.scheduler, cluster.peers, host, process.loop)
    func arrival() -> NIODeadline { scheduler.now + scheduler.duration(microseconds: peers.delayMicroseconds) }
    func finish(_ outcome: ForwardingOutcome, at time: NIODeadline) {
      loop.runOnLoop(at: time) { pending.take()?(outcome) }
    }
    guard !process.isDead, let node = cluster.nodes.first(where: { Server.peerAddress(of: $0.host) == leader }),
      let server = node.server, peers.isOpen(host, node.host)
    else { return finish(.notServed, at: arrival()) }
    cluster.recorder.cover("request forwarded to the leader")
    finish(.unknown, at: scheduler.now + Self.timeout)
    server.process.loop.runOnLoop(at: arrival()) {
      guard !server.isStopping else { return }
      server.serve(request) { frame in
        if !server.process.isDead, peers.isOpen(host, node.host) { finish(.answered(frame), at: arrival()) }
      }
    }
  }
}
