import NIOCore
import SimulatorCore
import Transport

/// Gives a node's ``FairScheduler`` its clock and its ticks. Work takes no virtual time, so a loop would otherwise never be overloaded.
final class SimulatedProcessor: @unchecked Sendable {  // The simulation has one thread.
  /// A process draws one of these as the chance that the scheduler finds the loop busy.
  private static let loadsPerMille = [0, 20, 200]
  /// Some of these times end only a step, and others the whole slice of 10 ms.
  private static let busyMilliseconds = 1...20

  private let process: SimulatedProcess
  private let loadPerMille: Int
  private weak var scheduler: FairScheduler?
  private var dice: Dice
  private var time = NIODeadline.uptimeNanoseconds(0)
  private var isTickEnding = false

  static func makeScheduler(for process: SimulatedProcess) -> FairScheduler {
    let processor = SimulatedProcessor(process)
    let scheduler = FairScheduler(eventLoop: process.loop) { processor.readClock() }
    processor.scheduler = scheduler
    return scheduler
  }

  private init(_ process: SimulatedProcess) {
    self.process = process
    dice = Dice(seed: process.random())
    loadPerMille = dice.pick(Self.loadsPerMille) ?? 0
  }

  private func readClock() -> NIODeadline {
    guard dice.chance(perMille: loadPerMille) else { return time }
    // A tick lasts until the loop has been busy, which saves an event for each request.
    if !exchange(&isTickEnding, with: true) { process.loop.execute { self.endTick() } }
    time = time + .milliseconds(Int64(dice.within(Self.busyMilliseconds)))
    return time
  }

  private func endTick() {
    isTickEnding = false
    guard let scheduler else { return }
    if scheduler.waitingBytes > 0 { process.cover("a request waits for an overloaded event loop") }
    scheduler.tickEnded()
  }
}
