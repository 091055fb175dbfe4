import Glibc
import RaftSimulator
import SimulatorCore
import Synchronization

/// Many seeds in several processes, until the last one or the first failure.
final class ClusterCampaign: Sendable {
  private struct Progress {
    var tally = ClusterTally()
    var failure: WorkerReport.Failure?
    var reported: ContinuousClock.Instant
  }

  /// The number of seeds for one worker process: a few seconds of work.
  private static let seedsOfOne: UInt64 = 250
  private static let reportInterval = Duration.seconds(10)

  private let supply: SeedSupply
  private let extent: ClusterExtent
  private let start = ContinuousClock.now
  private let progress: Mutex<Progress>

  init(_ supply: SeedSupply, extent: ClusterExtent) {
    self.supply = supply
    self.extent = extent
    progress = Mutex(Progress(reported: start))
  }

  var failure: WorkerReport.Failure? { progress.withLock { $0.failure } }

  var excused: ExcusedRuns { progress.withLock { $0.tally.excused } }

  var report: String {
    let tally = progress.withLock { $0.tally }
    let seconds = start.duration(to: .now) / .seconds(1)
    return tally.report + "\nin \(Int(seconds)) s: \(Int(Double(tally.seeds) / seconds)) seeds a second"
  }

  func run(processes: Int) async throws {
    try await withThrowingTaskGroup { group in
      for _ in 0..<processes {
        group.addTask { @concurrent in
          while self.failure == nil, let seeds = self.supply.nextBatch(atMost: Self.seedsOfOne, workers: processes) {
            self.add(
              try await ClusterWorker.run(
                first: seeds.lowerBound, seeds: UInt64(seeds.count), self.extent, goesOn: false))
          }
        }
      }
      try await group.waitForAll()
    }
  }

  private func add(_ report: WorkerReport) {
    let line: String? = progress.withLock { progress in
      progress.tally += report.tally
      progress.failure = progress.failure ?? report.failures.first
      let now = ContinuousClock.now
      guard progress.reported.duration(to: now) > Self.reportInterval else { return nil }
      progress.reported = now
      let rate = Double(progress.tally.seeds) / (start.duration(to: now) / .seconds(1))
      return "\(progress.tally.seeds) seeds (\(Int(rate)) a second), \(progress.tally.events) events"
    }
    guard let line else { return }
    print(line)
    // Into a file or a pipe too while it runs.
    fflush(nil)
  }
}
