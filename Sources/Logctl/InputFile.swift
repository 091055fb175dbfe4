import Dispatch
import Glibc
import Synchronization

/// A file or standard input, read in pieces.
final class InputFile: Sendable {
  /// The size of a pipe's buffer on Linux.
  private static let pipeBytes = 64 << 10
  /// The records of one read are sent together, and this much makes good batches even for a dozen partitions.
  private static let chunkBytes = 512 << 10

  /// A preview keeps a pipe's bytes in memory, and delays a stream that never ends. These limit both.
  private static let previewBytes = 64 << 20
  private static let previewWait = Duration.seconds(5)

  private struct PreviewEnded: Error {}

  /// The part of a pipe that a preview has read.
  private struct Preview {
    var chunks: [[UInt8]?] = []
    var bytes = 0
    var waited = Duration.zero
  }

  /// The chunks in `replay` are in reverse order.
  private let state = Mutex<(preview: Preview?, replay: [[UInt8]?])>((nil, []))
  private let name: String
  private let descriptor: Int32
  /// A read may wait for a person's typing. It must not hold one of the few threads that run tasks, on which answers
  /// are waited for at the same time.
  private let queue = DispatchQueue(label: "logctl.input")

  /// - Parameter path: `nil` for standard input.
  init(path: String?) throws(SystemError) {
    guard let path else {
      self.name = "standard input"
      self.descriptor = STDIN_FILENO
      return
    }
    self.name = path
    self.descriptor = open(path, O_RDONLY | O_CLOEXEC)
    guard self.descriptor >= 0 else { throw SystemError(action: "cannot open \(path)", code: errno) }
  }

  deinit {
    if self.descriptor != STDIN_FILENO { close(self.descriptor) }
  }

  /// The next bytes; `nil` at the end.
  func read() async throws -> [UInt8]? {
    try await withCheckedThrowingContinuation { continuation in
      self.queue.async { continuation.resume(with: Result { try self.nextChunk() }) }
    }
  }

  /// Runs `body`, and then returns to where it began to read. With a pipe, `body` is ended early at the preview's limits.
  func preview(_ body: () async throws -> Void) async throws {
    let start = lseek(self.descriptor, 0, SEEK_CUR)
    if start < 0 { self.state.withLock { $0.preview = Preview() } }
    do { try await body() } catch is PreviewEnded {}
    self.state.withLock { $0.replay = $0.preview.take()?.chunks.reversed() ?? [] }
    guard start < 0 || lseek(self.descriptor, start, SEEK_SET) == start else {
      throw SystemError(action: "cannot read \(self.name) again", code: errno)
    }
  }

  private func nextChunk() throws -> [UInt8]? {
    try self.state.withLock { state in
      if let chunk = state.replay.popLast() { return chunk }
      if let preview = state.preview, preview.bytes > 0 {
        let began = ContinuousClock.now
        let wait = Int32(max(.zero, Self.previewWait - preview.waited) / .milliseconds(1))
        var input = pollfd(fd: self.descriptor, events: Int16(POLLIN), revents: 0)
        guard preview.bytes < Self.previewBytes, poll(&input, 1, wait) != 0 else { throw PreviewEnded() }
        state.preview?.waited += .now - began
      }
      let chunk = try self.readBlocking()
      state.preview?.chunks.append(chunk)
      state.preview?.bytes += chunk?.count ?? 0
      return chunk
    }
  }

  private func readBlocking() throws -> [UInt8]? {
    while true {
      var code: Int32 = 0
      let chunk = withUnsafeTemporaryAllocation(of: UInt8.self, capacity: Self.chunkBytes) { buffer in
        let result = Glibc.read(self.descriptor, buffer.baseAddress, buffer.count)
        code = result < 0 ? errno : 0
        return Array(UnsafeBufferPointer(rebasing: buffer[..<max(result, 0)]))
      }
      // A writer that fills the pipe gets a larger one. If that is refused, the reads just stay smaller.
      if chunk.count == Self.pipeBytes { Terminal.resizePipe(self.descriptor, to: Self.chunkBytes) }
      if code == 0 { return chunk.isEmpty ? nil : chunk }
      guard code == EINTR else { throw SystemError(action: "cannot read \(self.name)", code: code) }
    }
  }
}
