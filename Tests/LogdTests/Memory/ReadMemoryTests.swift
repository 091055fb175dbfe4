import HTTPTypes
import LogFormat
import Logging
import NIOCore
import NIOEmbedded
import NIOHTTPTypes
import NIOPosix
import ReplicaInterface
import TestSupport
import Testing

@testable import Broker
@testable import HTTPAPI
@testable import Replication

@Suite struct ReadMemoryTests {
  private static func makeGate(bytes: Int) -> Gate {
    var limits = ClientMemory.Limits()
    limits.bytes = bytes
    return Gate(
      access: nil, limiter: nil, addresses: ClientAddresses(path: nil, ownHost: "localhost"),
      environment: SystemEnvironment(eventLoop: MultiThreadedEventLoopGroup.singleton.next(), readers: .singleton),
      memory: limits, logger: .silent)
  }

  @Test func `An answer that does not fit is read again once there is memory for it`() async throws {
    try await ReplicaTests().withReplica { replica in
      let gate = Self.makeGate(bytes: 1 << 20)
      let admissions = replica.eventLoop.makePromise(of: [Bool].self)
      try await replica.eventLoop.submit {
        let partition = Broker(log: replica, cluster: replica, gate: gate, logger: .silent).catalog.logPartition
        let caller = Caller(identity: nil, address: nil)
        let session = try ReadSession(partition, of: "log", atEnd: .tail, for: caller, gate: gate) {}
        let other = gate.memory.makeHold {}
        other.note(400 << 10, for: nil, madeProgress: true)
        var seen: [Bool] = []
        func poll() {
          guard let outcome = session.poll(from: Offset(0), maximumBytes: 1, wake: { poll() }) else { return }
          guard case .batches = outcome else { return admissions.succeed([]) }
          seen.append(session.admitAnswer(bytes: 700 << 10) != nil)
          guard seen == [false] else { return admissions.succeed(seen) }
          poll()
          other.release()
        }
        poll()
        partition.append(.record(ByteBuffer(string: "small"))) { _ in }
      }.get()
      #expect(try await admissions.futureResult.get() == [false, true])
    }
  }

  @Test func `A topic remembers the largest batch that was read of it`() async throws {
    try await ReplicaTests().withReplica { replica in
      let gate = Self.makeGate(bytes: 1 << 20)
      let sizes = replica.eventLoop.makePromise(of: [Int?].self)
      try await replica.eventLoop.submit {
        let partition = Broker(log: replica, cluster: replica, gate: gate, logger: .silent).catalog.logPartition
        let caller = Caller(identity: nil, address: nil)
        let session = try ReadSession(partition, of: "log", atEnd: .tail, for: caller, gate: gate) {}
        #expect(partition.counters?.largestBatchBytes == nil)
        func poll() {
          guard let outcome = session.poll(from: Offset(0), maximumBytes: 1, wake: { poll() }) else { return }
          guard case .batches(let batches) = outcome else { return sizes.succeed([nil, 0]) }
          partition.counters?.noteBatch(bytes: 1)
          sizes.succeed([partition.counters?.largestBatchBytes, batches[0].byteCount])
        }
        poll()
        partition.append(.record(ByteBuffer(string: "small"))) { _ in }
      }.get()
      let found = try await sizes.futureResult.get()
      #expect(found[0] == found[1])
    }
  }

  @Test func `A connection counts an answer from before its write until the socket has taken it`() throws {
    let memory = Self.makeGate(bytes: 1 << 20).memory
    let channel = EmbeddedChannel(handler: HeldBytesHandler())
    channel.triggerUserOutboundEvent(HeldBytesHandler.Event.caller(user: nil, memory), promise: nil)
    let bytes = 700 << 10
    let hold = memory.makeHold { Issue.record("the answer was counted twice") }
    hold.note(bytes, for: nil, madeProgress: true)
    channel.expectAnswer(bytes: bytes, countedBy: hold)
    hold.release()
    #expect(memory.heldBytes == bytes)
    channel.write(HTTPResponsePart.body(ByteBuffer(repeating: 0, count: bytes)), promise: nil)
    #expect(memory.heldBytes == bytes)
    channel.flush()
    #expect(memory.heldBytes == 0)
    _ = try channel.finish()
  }
}
