import CCommitLog
import Glibc

/// A thread of its own for calls that block on the disk, which must not hold up an event loop or the cooperative pool.
struct StorageThread: Sendable {
  private let thread: pthread_t

  /// Starts a thread that runs `body` once. The name has at most 15 bytes.
  init(name: String, _ body: @escaping @Sendable () -> Void) {
    var thread = pthread_t()
    let start = Unmanaged.passRetained(
      Start {
        ccommitlog_name_thread(name)
        body()
      })
    let result = pthread_create(
      &thread, nil,
      { argument in
        guard let argument else { return nil }
        Unmanaged<Start>.fromOpaque(argument).takeRetainedValue().body()
        return nil
      }, start.toOpaque())
    precondition(result == 0, "pthread_create failed with errno \(result)")
    self.thread = thread
  }

  /// Waits until the thread has ended. Once only, and not from the thread itself.
  func join() {
    let result = pthread_join(thread, nil)
    precondition(result == 0, "pthread_join failed with errno \(result)")
  }

  private final class Start: Sendable {
    let body: @Sendable () -> Void

    init(_ body: @escaping @Sendable () -> Void) {
      self.body = body
    }
  }
}

/// A counting semaphore: what one thread waits on until another posts.
final class Semaphore: Sendable {
  // POSIX makes calls on one semaphore from many threads safe; the address is fixed for the object's life.
  private nonisolated(unsafe) let semaphore: UnsafeMutablePointer<sem_t>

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
