import Glibc

/// Standard output, with writes that end only when the reader of a pipe has taken the bytes.
///
/// A pipe accepts 64 KiB that its reader may never read, as with `| head -1`.
struct ConfirmedOutput {
  /// A wait blocks one of the threads that run tasks, so it is short.
  private static let pollMilliseconds: Int32 = 10

  private let isPipe: Bool

  init() {
    var status = stat()
    self.isPipe = fstat(STDOUT_FILENO, &status) == 0 && status.st_mode & S_IFMT == S_IFIFO && Terminal.capture == nil
    // No event says that a pipe is empty, but one of a single page has room only then.
    if self.isPipe { Terminal.resizePipe(STDOUT_FILENO, to: 1) }
  }

  /// - Throws: ``OutputClosed``, ``SystemError`` or `CancellationError`.
  func write(_ bytes: [UInt8]) async throws {
    try Terminal.write(bytes, to: STDOUT_FILENO)
    while self.isPipe {
      var output = pollfd(fd: STDOUT_FILENO, events: Int16(POLLOUT), revents: 0)
      _ = poll(&output, 1, Self.pollMilliseconds)
      var unread: Int32 = 0
      guard ioctl(STDOUT_FILENO, UInt(FIONREAD), &unread) == 0, unread > 0 else { return }
      if output.revents & Int16(POLLERR) != 0 { throw OutputClosed() }
      try await Task.sleep(for: .milliseconds(1))
    }
  }
}
