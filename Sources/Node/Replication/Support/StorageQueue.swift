import CommitLog
import Synchronization

/// The way to the storage thread, from any thread. Before ``open(_:)`` and after ``shutDown()`` it drops what it is given.
final class StorageQueue: Sendable {
  private let writer = Mutex<LogWriter?>(nil)

  func open(_ writer: LogWriter) { self.writer.withLock { $0 = writer } }

  /// A writer that has just refused something says so by an event, which makes void what is submitted until then.
  func submit(_ work: (LogWriter) throws(LogWriterError) -> Void) {
    do throws(LogWriterError) {
      guard let writer = writer.withLock({ $0 }) else { return }
      try work(writer)
    } catch {
      switch error {
      case .refusing, .failed, .stopped: break
      case .queueFull(let queued, let limit):
        preconditionFailure("\(queued) bytes wait for the disk, more than \(limit): the core bounds them below that")
      }
    }
  }

  /// Accepts work again after a refusal.
  func resume() { writer.withLock { $0?.resume() } }

  /// Blocks until the storage thread has ended.
  func shutDown() { writer.withLock { $0.take() }?.shutdown() }
}
