import Logging

/// Asks a log's leader for one pass's changes to topics or queues.
struct ChangeCaller<Change: CustomStringConvertible> {
  private let logger: Logger
  private let call: (Change) async throws(MemberError) -> Void
  /// The time after which to look at the effect of the changes, or to try them again. It is nil if there were none.
  private(set) var delay: Duration?

  init(logger: Logger, call: @escaping (Change) async throws(MemberError) -> Void) {
    self.logger = logger
    self.call = call
  }

  /// Stops at the first change that fails, and returns the reason.
  mutating func make(_ changes: [Change]) async -> String? {
    for change in changes {
      do throws(MemberError) { try await call(change) } catch {
        logger.warning("cannot \(change)", metadata: ["error": "\(error)"])
        delay = delay ?? Reconciler.foreignObjectInterval
        return error.description
      }
      logger.notice("asked the log to \(change)")
      delay = Reconciler.nextStepInterval
    }
    return nil
  }
}
