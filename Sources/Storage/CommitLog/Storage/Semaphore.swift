import CCommitLog
import Glibc

/// A counting semaphore: what one thread waits on until another posts.
final class Semaphore: Sendable {
  private nonisolated(unsafe) let semaphore: UnsafeMutablePointer<sem_t>  // POSIX lets threads share a semaphore.

  init() {
    semaphore = .allocate(capacity: 1)
    precondition(sem_init(semaphore, 0, 0) == 0, "sem_init failed with errno \(errno)")
  }

  deinit {
    sem_destroy(semaphore)
    semaphore.deallocate()
  }

  func post() {
    precondition(sem_post(semaphore) == 0, "sem_post failed with errno \(errno)")
  }

  /// - Returns: whether it was posted in time.
  func wait(nanoseconds: Int) -> Bool { ccommitlog_wait(semaphore, nanoseconds) == 0 }

  func wait() {
    while sem_wait(semaphore) != 0 {
      precondition(errno == EINTR, "sem_wait failed with errno \(errno)")
    }
  }
}
