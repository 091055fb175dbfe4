import CommitLog
import LogFormat
import NIOCore
import ReplicaInterface
import ReplicatedState
import Replication

/// Carries the calls that nodes make for each other's files, over the links of ``PeerNetwork``.
final class FileNetwork: @unchecked Sendable {  // Nodes call it only on the scheduler's one thread.
  private struct Unanswered: Error {}

  private static let retransmissionInterval = TimeAmount.milliseconds(200)

  private let cluster: Cluster
  /// By host.
  private var listeners: [Int: (process: SimulatedProcess, files: WeakFiles)] = [:]

  /// A node's files hold its client, and so this network.
  private struct WeakFiles { weak var value: NodeFiles? }

  init(_ cluster: Cluster) { self.cluster = cluster }

  func client(of process: SimulatedProcess, at host: Int) -> any MemberFiles {
    Client(network: self, process: process, host: host)
  }

  func serve(_ files: NodeFiles, of process: SimulatedProcess, at host: Int) {
    listeners[host] = (process, WeakFiles(value: files))
  }

  /// nil while the node is down.
  func files(at host: Int) -> NodeFiles? { listeners[host].flatMap { $0.process.isDead ? nil : $0.files.value } }

  /// nil while no node leads.
  var leader: (server: Server, files: NodeFiles)? {
    guard let node = cluster.leader, let server = node.server, let files = files(at: node.host) else { return nil }
    return (server, files)
  }

  private var arrival: NIODeadline {
    cluster.scheduler.now + cluster.scheduler.duration(microseconds: cluster.peers.delayMicroseconds)
  }

  /// A node that is down refuses the call; one that stays paused or cut off lets it time out.
  private func call<Value: Sendable>(
    _ address: String, from client: Client, timeout: Duration,
    _ method: @escaping (any LocalFiles) -> EventLoopFuture<Value>
  ) async throws -> Value {
    let (scheduler, answer) = (cluster.scheduler, client.process.loop.makePromise(of: Value.self))
    let host = cluster.nodes.first { Server.peerAddress(of: $0.host) == address }?.host
    if !client.process.isDead, let host, let server = listeners[host]?.process, let files = files(at: host) {
      let deadline = scheduler.now + TimeAmount(timeout)
      scheduler.enqueue(at: deadline) { answer.fail(Unanswered()) }
      transmit(between: client.host, host, until: deadline) { [self] in
        server.loop.runOnLoop(at: scheduler.now) { [self] in
          guard !server.isDead else { return answer.fail(Unanswered()) }
          method(files).assumeIsolated().whenComplete { [self] result in
            let sent = server.isDead ? .failure(Unanswered()) : result
            transmit(between: host, client.host, until: deadline) { answer.completeWith(sent) }
          }
        }
      }
    } else {
      scheduler.enqueue(at: arrival) { answer.fail(Unanswered()) }
    }
    return try await withTaskCancellationHandler {
      try await answer.futureResult.get()
    } onCancel: {
      answer.fail(CancellationError())
    }
  }

  /// As TCP does, it sends again for as long as the link is cut.
  private func transmit(between one: Int, _ other: Int, until deadline: NIODeadline, _ arrive: @escaping () -> Void) {
    let scheduler = cluster.scheduler
    guard scheduler.now < deadline else { return }
    guard !cluster.peers.isOpen(one, other) else { return scheduler.enqueue(at: arrival, arrive) }
    scheduler.schedule(in: Self.retransmissionInterval) { self.transmit(between: one, other, until: deadline, arrive) }
  }

  private func cover(_ situation: String) { cluster.recorder.cover(situation) }

  private struct Client: MemberFiles {
    let network: FileNetwork
    let process: SimulatedProcess
    let host: Int

    func report(from address: String, timeout: Duration) async throws -> MemberReport {
      try await network.call(address, from: self, timeout: timeout) { $0.report(withNames: false) }
    }

    func read(
      _ file: MemberFile, from address: String, timeout: Duration,
      write: @escaping @Sendable (ByteBuffer, UInt64) async throws -> Void
    ) async throws {
      var position: UInt64 = 0
      while position < file.maximumBytes {
        let part = try await network.call(address, from: self, timeout: timeout) { [position] in
          $0.readFile(named: file.name, at: position)
        }
        guard part.readableBytes > 0 else {
          if case .index = file { network.cover("index of stored files fetched") }
          return
        }
        try await write(part, position)
        position += UInt64(part.readableBytes)
      }
      network.cover("merged file fetched")
    }

    func read(_ request: LogPart.Request, from address: String, timeout: Duration) async throws -> LogPart {
      let part = try await network.call(address, from: self, timeout: timeout) { $0.read(request) }
      network.cover("part of a segment fetched")
      return part
    }

    func exchange(
      _ note: RetentionNote, of cluster: String, with address: String, timeout: Duration
    ) async throws -> NoteReceipt {
      try await network.call(address, from: self, timeout: timeout) { $0.exchange(note, of: cluster) }
    }
  }
}
