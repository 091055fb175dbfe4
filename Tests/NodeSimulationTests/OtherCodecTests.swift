import CommitLog
import LogFormat
import ReplicatedState
import SimulatorCore
import Testing

@testable import NodeSimulation

/// Three members and a restore each make other bytes of the records that compaction leaves.
struct OtherCodecTests {
  private func script(_ body: (RetentionRun, _ compact: () throws -> Void) throws -> Void) throws {
    let run = RetentionRun(seed: 19, transcript: nil)
    defer { run.site.takeApart() }
    let settings = run.cluster.settings
    try #require(settings.nodes == 3 && settings.hasOtherCodecs && !settings.hasOddSettings)
    try #require(run.site.services.store != nil)
    try run.formCluster()
    try run.createTopic("a", partitions: 1, ["cleanup.policy": "compact", "max.compaction.lag.ms": "1000"], by: .admin)
    let topic = try #require(run.model.topic(named: "a"))
    try body(run) {
      try run.produce(batches: 8, to: topic, codec: .gzip)
      try run.site.wait(for: "the compaction") {
        try run.audit()
        let keys = run.model.places(in: topic).map { run.model[$0].content.key }
        return keys.count == Set(keys).count
      }
    }
    #expect(run.model.tally["gone: compaction", default: 0] > 0)
  }

  @Test func `Members agree by copying, and a restore keeps its own files`() throws {
    try script { run, compact in
      for _ in 0..<3 { try compact() }
      try run.site.awaitMembers()
      let files = try run.site.leader().log.merged.files
      #expect(run.cluster.nodes.allSatisfy { $0.server?.log.merged.files == files })
      try run.restore()
      #expect(try run.site.leader().log.merged.files != files)
    }
  }
}
