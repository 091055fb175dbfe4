import NIOCore
import ReplicaInterface

/// Runs the steps of long requests on the event loop, and pauses between slices of them so that the loop serves its sockets.
///
/// The loop looks at its sockets only when no task is due, so a task without a delay is no pause. All requests share the pause,
/// because each would fill that of another.
final class Turns {
  /// A tenth of the 50 ms for which a request may hold the loop, because a slice can be followed by the work that it has caused.
  static let slice = TimeAmount.milliseconds(5)
  /// Long enough not to be over before the loop asks whether a task is due.
  private static let pause = TimeAmount.milliseconds(1)
  /// On a loop that is always busy, every pause ends late.
  private static let maximumPauses = 3

  private let environment: any NodeEnvironment
  /// At most one for each request in flight.
  private var steps: [() -> Void] = []
  private var isScheduled = false
  /// Since the last pause.
  private var used = TimeAmount.zero

  init(_ environment: any NodeEnvironment) { self.environment = environment }

  func later(_ step: @escaping () -> Void) {
    steps.append(step)
    guard !isScheduled else { return }
    isScheduled = true
    schedule(in: .zero, run)
  }

  private func run() {
    let start = environment.now
    while !steps.isEmpty, used + (environment.now - start) < Self.slice { steps.removeFirst()() }
    used += environment.now - start
    guard used >= Self.slice else {
      isScheduled = false
      return
    }
    used = .zero
    // The pause begins behind the tasks that the steps have left.
    schedule(in: .zero) { self.pause(attempts: Self.maximumPauses) }
  }

  /// A pause that ends late was probably filled by other tasks, such as the commit of what the steps have appended.
  private func pause(attempts: Int) {
    let late = environment.now + Self.pause * 2
    schedule(in: Self.pause) { [self] in
      if environment.now > late, attempts > 1 { pause(attempts: attempts - 1) } else { run() }
    }
  }

  private func schedule(in delay: TimeAmount, _ task: @escaping () -> Void) {
    environment.eventLoop.assumeIsolated().scheduleTask(in: delay, task)
  }
}
