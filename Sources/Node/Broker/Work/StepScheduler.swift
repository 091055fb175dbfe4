/// Runs the steps of long work on the event loop, within the budget that they share with the reads and answers of all clients.
package protocol StepScheduler: Sendable {
  /// Whether the work that is running may go on. If not, it passes the rest to ``later(for:_:)``.
  var hasTime: Bool { get }

  /// Runs `step` after the current task, and after the earlier steps of the same caller.
  ///
  /// - Parameters:
  ///   - caller: is charged for the step's time. It is nil for the node's own work.
  ///   - step: has to do some of its work without asking ``hasTime``.
  func later(for caller: Caller?, _ step: @escaping () -> Void)
}

extension StepScheduler {
  /// Runs a step of the node's own work.
  func later(_ step: @escaping () -> Void) { later(for: nil, step) }
}
