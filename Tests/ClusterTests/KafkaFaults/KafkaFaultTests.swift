import Foundation
import TestSupport
import Testing

extension ReplicationTests.KafkaTests {
  @Suite(.enabled(if: NetworkNamespaces.isAvailable, "\(NetworkNamespaces.requirement)"))
  struct UnderFaults {
    private static let environment = ProcessInfo.processInfo.environment
    /// `make release-check STAGES=kafka-faults` sets it, and gets all libraries.
    private static let rounds = environment["PROGLOG_KAFKA_FAULTS"].flatMap { Int($0) }
    private static let seed =
      environment["PROGLOG_CLUSTER_SEED"].flatMap { UInt64($0) }
      ?? (rounds == nil ? 1 : UInt64.random(in: 0...UInt64(UInt32.max)))
    /// A new folder that keeps the journals and the logs of nodes and clients.
    private static let logs = environment["PROGLOG_KAFKA_LOGS"]
    /// The faults that every change is tested with.
    private static let few: [KafkaFault] = [.leaderKilled, .leaderCutOff, .followerUnheard, .leaderPaused, .leaderSlow]

    @Test func `Nothing is lost or doubled, and clients resume within 5 seconds of a new leader`() async throws {
      var random = SeededGenerator(seed: Self.seed)
      let count = Self.rounds ?? Self.few.count
      var faults: [KafkaFault] = []
      while faults.count < count {
        faults += (Self.rounds == nil ? Self.few : KafkaFault.deck).shuffled(using: &random)
      }
      let others = Self.rounds == nil ? [] : try KafkaClients.Library.others()
      let temporary = try TemporaryDirectory()
      defer { withExtendedLifetime(temporary) {} }
      if let logs = Self.logs {
        try FileManager.default.createDirectory(atPath: logs, withIntermediateDirectories: false)
      }
      FileHandle.standardOutput.write(Data("\(count) faults, seed \(Self.seed)\n".utf8))
      do {
        let violations = try await NetworkNamespaces.with(KafkaFault.clientHost + 1) { network in
          try await LogdCluster.with(0, in: network) { cluster in
            let run = KafkaFaultRun(cluster, network, directory: Self.logs ?? temporary.path)
            try await run.start([.newest] + others)
            for fault in faults.prefix(count) {
              try await run.round(fault, follower: Int.random(in: 0...1, using: &random))
            }
            return try await run.end()
          }
        }
        if !violations.isEmpty { Issue.record("seed \(Self.seed):\n\(violations.joined(separator: "\n"))") }
      } catch {
        Issue.record("seed \(Self.seed): \(error)")
      }
    }
  }
}
