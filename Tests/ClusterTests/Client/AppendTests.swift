import Foundation
import ProgLogClient
import Synchronization
import TestSupport
import Testing

extension ReplicationTests {
  /// Conditional appends on real nodes.
  @Suite struct AppendTests {
    private struct Stop: Error {}

    private func withClient(_ cluster: LogdCluster, _ body: (ProgLogClient) async throws -> Void) async throws {
      var configuration = ClientConfiguration(seeds: try cluster.nodes.map { try NodeAddress(parsing: $0.rpcAddress) })
      // For a debug build on a busy machine.
      configuration.timeout = .seconds(60)
      try await ProgLogClient.withClient(configuration, body)
    }

    private func values(of topic: String, _ cluster: LogdCluster) async throws -> [String] {
      try await logctl("consume --topic \(topic)", at: cluster.addresses).split(separator: "\n").map(String.init)
    }

    /// By offset, the values whose appends were acknowledged.
    private final class Winners: Sendable {
      let values = Mutex<[UInt64: [String]]>([:])
      let refusals = Atomic(0)
      let isOver = Atomic(false)

      var count: Int { values.withLock { $0.count } }
    }

    /// Appends `END by NAME` to two topics at the end that it last saw.
    private func race(as name: Int, _ client: ProgLogClient, _ winners: Winners) async throws {
      var end: UInt64 = 0
      while !winners.isOver.load(ordering: .relaxed) {
        let value = "\(end) by \(name)"
        let records = [TopicRecord(value: value)]
        do {
          let ranges = try await client.append([
            PartitionAppend(topic: "ledger", partition: 0, expectedEnd: end, records: records),
            PartitionAppend(topic: "outbox", partition: 0, records: records),
          ])
          winners.values.withLock { $0[end, default: []].append(value) }
          end = ranges[0].upperBound
        } catch let error as UnexpectedEndError {
          #expect(error.mismatches[0].actual > end, "an end that was answered is never taken back")
          winners.refusals.add(1, ordering: .relaxed)
          end = error.mismatches[0].actual
        } catch ProgLogError.outcomeUnknown {
          continue
        }
      }
    }

    @Test func `Of appenders that race across the death of a leader, one wins each offset`() async throws {
      try await LogdCluster.with(3) { cluster in
        for topic in ["ledger", "outbox"] { try await logctl("topics create \(topic)", at: cluster.addresses) }
        let winners = Winners()
        try await withClient(cluster) { client in
          try await withThrowingTaskGroup(of: Void.self) { group in
            for name in 0..<4 { group.addTask { try await race(as: name, client, winners) } }
            try await eventually("appends are made") { winners.count >= 20 ? () : nil }
            try await cluster.leader().crash()
            let before = winners.count
            try await eventually("the next leader appends") { winners.count >= before + 20 ? () : nil }
            winners.isOver.store(true, ordering: .relaxed)
            try await group.waitForAll()
          }
        }
        let ledger = try await values(of: "ledger", cluster)
        #expect(ledger.enumerated().allSatisfy { $1.hasPrefix("\($0) by ") }, "\(ledger)")
        #expect(try await values(of: "outbox", cluster) == ledger)
        for (offset, values) in winners.values.withLock({ $0 }) { #expect(values == [ledger[Int(offset)]]) }
        let refusals = winners.refusals.load(ordering: .relaxed)
        #expect(refusals > 0)
      }
    }

    @Test func `A group's offsets move with the records, or not at all`() async throws {
      try await LogdCluster.with(1) { cluster in
        for topic in ["in", "out"] { try await logctl("topics create \(topic)", at: cluster.addresses) }
        try await logctl("produce --topic in a b c d", at: cluster.addresses)
        try await withClient(cluster) { client in
          func output(_ value: String, at end: UInt64? = nil) -> [PartitionAppend] {
            [PartitionAppend(topic: "out", partition: 0, expectedEnd: end, records: [TopicRecord(value: value)])]
          }
          let next = [GroupPosition(topic: "in", partition: 0, offset: 1)]
          await #expect(throws: UnexpectedEndError.self) {
            try await client.append(output("no", at: 5), committing: next, group: "g")
          }
          let missing = [GroupPosition(topic: "in", partition: 1, offset: 1)]
          await #expect(throws: ProgLogError.self) {
            try await client.append(output("no"), committing: next + missing, group: "g")
          }
          #expect(try await client.committedOffsets(group: "g", topic: "in") == [:])
          try await client.append(output("A", at: 0), committing: next, group: "g")

          // A member that fails after its append has committed that record, and no more.
          do {
            try await client.withConsumer(group: "g", topics: ["in"]) { consumer in
              for try await record in consumer {
                let refusal = await #expect(throws: ProgLogError.self) {
                  try await client.append(output("no"), committing: next, group: "g")
                }
                #expect(refusal?.description.contains("active members") == true)
                try await consumer.append(output(String(decoding: record.value ?? [], as: UTF8.self).uppercased()))
                throw Stop()
              }
            }
          } catch is Stop {}
          #expect(try await client.committedOffsets(group: "g", topic: "in") == [0: 2])
        }
        try await cluster.nodes[0].crash()
        try await cluster.restart(cluster.nodes[0])
        #expect(try await values(of: "out", cluster) == ["A", "B"])
        try await logctl("append --topic out --expect 2 --group g --commit in:0=3 C", at: cluster.addresses)
        #expect(try await logctl("consume --topic in --group g", at: cluster.addresses) == "d\n")
      }
    }
  }
}
