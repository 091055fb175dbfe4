import TestSupport

/// Measures the allocations per replicated record, on the leader and on a follower. They are counted in the servers'
/// processes, in a run of its own: counting takes time.
///
/// A message and its batch take some allocations, and each of the frames of 16 KiB in which HTTP/2 brings it. What a record costs
/// beside them is told by batches of as many bytes with more records in them.
struct AllocationBenchmark: Benchmark {
  static let name = "replicated-allocations"
  private static let batches = (few: (records: 100, bytes: 1280), many: (records: 1000, bytes: 128))
  /// None; but a batch that arrives in more reads has more buffers.
  private static let recordBound = 0.02

  func run(_ environment: BenchmarkEnvironment) async throws -> [Measurement] {
    let cluster = try await CountedCluster(environment, library: AllocationCounter.build())
    let single = try await cluster.count(records: 1, bytes: 128)
    let (few, many) = (Self.batches.few, Self.batches.many)
    let ofFew = try await cluster.count(records: few.records, bytes: few.bytes)
    let ofMany = try await cluster.count(records: many.records, bytes: many.bytes)
    return [("leader", \CountedCluster.Counts.leader), ("follower", \CountedCluster.Counts.follower)].flatMap {
      name, node in
      let perBatch = (
        few: Double(few.records) * ofFew[keyPath: node], many: Double(many.records) * ofMany[keyPath: node]
      )
      let perRecord = (perBatch.many - perBatch.few) / Double(many.records - few.records)
      return [
        Measurement("allocations, one record a message: \(name)", ours: single[keyPath: node], unit: "a record"),
        Measurement(
          "allocations, batches of \(few.records) × \(few.bytes) bytes: \(name)", ours: perBatch.few, unit: "a batch"),
        Measurement(
          "allocations, batches of \(many.records) × \(many.bytes) bytes: \(name)", ours: perBatch.many, unit: "a batch"
        ),
        Measurement(
          "  of these for a record: \(name)", ours: max(0, perRecord), unit: "a record",
          bound: Self.recordBound),
      ]
    }
  }
}
