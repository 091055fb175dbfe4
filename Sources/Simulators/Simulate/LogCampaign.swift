import Glibc
import LogSimulator
import SimulatorCore
import Synchronization

/// Many seeds on several threads, until the last one or the first failure.
final class LogCampaign: Sendable {
  private struct Progress {
    var statistics = SimulationStatistics()
    var failure: SimulationFailure?
    var reported: ContinuousClock.Instant
  }

  private static let reportInterval = Duration.seconds(5)

  private let supply: SeedSupply
  private let start = ContinuousClock.now
  private let progress: Mutex<Progress>

  init(_ supply: SeedSupply) {
    self.supply = supply
    progress = Mutex(Progress(reported: start))
  }

  var failure: SimulationFailure? { progress.withLock { $0.failure } }

  var report: String {
    let statistics = progress.withLock { $0.statistics }
    return statistics.report + "in \(start.duration(to: .now).formatted)"
  }

  func run(threads: Int) async {
    await withTaskGroup { group in
      for _ in 0..<threads {
        group.addTask { @concurrent in self.runSeeds() }
      }
    }
  }

  private func runSeeds() {
    while failure == nil, let seed = supply.next() {
      do throws(SimulationFailure) {
        add(try LogSimulation.run(seed: seed))
      } catch {
        progress.withLock { $0.failure = $0.failure ?? error }
      }
    }
  }

  private func add(_ statistics: SimulationStatistics) {
    let line: String? = progress.withLock { progress in
      progress.statistics += statistics
      let now = ContinuousClock.now
      guard progress.reported.duration(to: now) > Self.reportInterval else { return nil }
      progress.reported = now
      let total = progress.statistics
      let rate = Double(total.seeds) / (start.duration(to: now) / .seconds(1))
      return
        "\(total.seeds) seeds (\(Int(rate)) a second), \(total.steps) storage operations, \(total.crashes) losses of "
        + "power, \(total.reopenings) reopenings"
    }
    guard let line else { return }
    print(line)
    // Into a file or a pipe too while it runs.
    fflush(nil)
  }
}

extension Duration {
  fileprivate var formatted: String { "\(components.seconds) s" }
}
