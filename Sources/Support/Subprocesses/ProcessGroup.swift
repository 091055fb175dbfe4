import FoundationEssentials
import Glibc
import Synchronization

/// A running program, with all that it starts. Its errors go where ours go. Call ``finish()`` exactly once.
/// swift-subprocess 1.0 would lose output that passes through a filter, and leave the program's children running.
package final class ProcessGroup: Sendable {
  package struct StartFailure: Error, CustomStringConvertible {
    let number: Int32

    package var description: String { "cannot be run: \(String(cString: strerror(number)))" }
  }

  package enum Ending: Sendable, Hashable, CustomStringConvertible {
    case exited(status: Int32, output: [UInt8])
    case killed(signal: Int32)
    case wroteTooMuch(limit: Int)

    /// Worded to follow the name of the program.
    package var description: String {
      switch self {
      case .exited(let status, _): "exited with \(status)"
      case .killed(let signal): "was killed by signal \(signal)"
      case .wroteTooMuch(let limit): "wrote more than \(limit) bytes"
      }
    }
  }

  private struct State {
    /// Nil once it has been waited for: its number may be another process's then.
    var id: pid_t?
    var wasSignalled = false
  }

  /// A descendant can keep a pipe open after the program has ended. That is noticed within this time.
  private static let exitCheckMilliseconds: Int32 = 100
  /// A program that inherited the pipe of another would keep it from ever seeing the end of its input.
  private static let starting = Mutex(())

  private let input: [UInt8]
  private let maximumOutputBytes: Int
  /// Our ends, or -1.
  private let pipes: (input: Int32, output: Int32)
  private let state: Mutex<State>

  /// - Parameters:
  ///   - command: a path, or a name that is looked up in `PATH`. No shell is involved.
  ///   - input: its standard input. Unless it is empty, this process must ignore SIGPIPE.
  ///   - maximumOutputBytes: nil: its output goes where ours goes.
  package init(
    _ command: String, _ arguments: [String], environment: [String: String], input: [UInt8] = [],
    maximumOutputBytes: Int?
  ) throws(StartFailure) {
    var inputEnds: [Int32] = [-1, -1]
    var outputEnds: [Int32] = [-1, -1]
    var id = pid_t()
    let error = Self.starting.withLock { _ -> Int32 in
      guard pipe(&inputEnds) == 0, maximumOutputBytes == nil || pipe(&outputEnds) == 0 else { return errno }
      for end in inputEnds + outputEnds where end >= 0 { _ = fcntl(end, F_SETFD, FD_CLOEXEC) }
      return Self.spawn(&id, [command] + arguments, environment, input: inputEnds[0], output: outputEnds[1])
    }
    let unused = error == 0 ? [inputEnds[0], outputEnds[1]] : inputEnds + outputEnds
    for end in unused where end >= 0 { close(end) }
    guard error == 0 else { throw StartFailure(number: error) }
    _ = fcntl(inputEnds[1], F_SETFL, O_NONBLOCK)
    self.input = input
    self.maximumOutputBytes = maximumOutputBytes ?? 0
    self.pipes = (inputEnds[1], outputEnds[0])
    self.state = Mutex(State(id: id))
  }

  /// Returns 0, or the number of the error.
  private static func spawn(
    _ id: inout pid_t, _ words: [String], _ environment: [String: String], input: Int32, output: Int32
  ) -> Int32 {
    var files = posix_spawn_file_actions_t()
    posix_spawn_file_actions_init(&files)
    defer { posix_spawn_file_actions_destroy(&files) }
    posix_spawn_file_actions_adddup2(&files, input, STDIN_FILENO)
    if output >= 0 { posix_spawn_file_actions_adddup2(&files, output, STDOUT_FILENO) }
    // SwiftNIO's sockets stay open across exec, and a connection must end with this process.
    for name in (try? FileManager.default.contentsOfDirectory(atPath: "/proc/self/fd")) ?? [] {
      var status = stat()
      guard let descriptor = Int32(name), descriptor > STDERR_FILENO, fstat(descriptor, &status) == 0 else { continue }
      if status.st_mode & S_IFMT == S_IFSOCK { posix_spawn_file_actions_addclose(&files, descriptor) }
    }
    var attributes = posix_spawnattr_t()
    posix_spawnattr_init(&attributes)
    defer { posix_spawnattr_destroy(&attributes) }
    posix_spawnattr_setflags(&attributes, Int16(POSIX_SPAWN_SETPGROUP | POSIX_SPAWN_SETSIGDEF | POSIX_SPAWN_SETSIGMASK))
    posix_spawnattr_setpgroup(&attributes, 0)
    // The program would inherit the signals that this thread blocks and that this process ignores.
    var signals = sigset_t()
    sigemptyset(&signals)
    posix_spawnattr_setsigmask(&attributes, &signals)
    for number in [SIGPIPE, SIGINT, SIGTERM, SIGHUP, SIGQUIT] { sigaddset(&signals, number) }
    posix_spawnattr_setsigdefault(&attributes, &signals)
    var arguments = words.map { strdup($0) } + [nil]
    var variables = environment.map { strdup("\($0.key)=\($0.value)") } + [nil]
    defer { for pointer in arguments + variables { free(pointer) } }
    return posix_spawnp(&id, words[0], &files, &attributes, &arguments, &variables)
  }

  /// Signals the whole group. Whatever is left of it when the program ends is then killed.
  package func send(_ signal: Int32) {
    state.withLock { state in
      state.wasSignalled = true
      if let id = state.id { _ = kill(-id, signal) }
    }
  }

  /// Blocks until the program has ended and its output is complete.
  package func finish() -> Ending {
    let output = exchange()
    if output.count > maximumOutputBytes { send(SIGKILL) }
    _ = hasEnded(waiting: true)
    let status = state.withLock { state -> Int32 in
      guard let id = state.id else { preconditionFailure("a process is finished twice") }
      state.id = nil
      if state.wasSignalled { _ = kill(-id, SIGKILL) }
      // If the status is lost, it must not look like success.
      var status = SIGKILL
      while waitpid(id, &status, 0) < 0 && errno == EINTR {}
      return status
    }
    if output.count > maximumOutputBytes { return .wroteTooMuch(limit: maximumOutputBytes) }
    // As wait(2) codes it: the low 7 bits are the signal, the next byte is what the program returned.
    return status & 0x7f == 0 ? .exited(status: (status >> 8) & 0xff, output: output) : .killed(signal: status & 0x7f)
  }

  /// Writes and reads in turns, because a program may not read on until its output is taken.
  private func exchange() -> [UInt8] {
    var ends = [
      pollfd(fd: pipes.input, events: Int16(POLLOUT), revents: 0),
      pollfd(fd: pipes.output, events: Int16(POLLIN), revents: 0),
    ]
    var (unwritten, output) = (input[...], [UInt8]())
    var chunk = [UInt8](repeating: 0, count: 16_384)
    while ends.contains(where: { $0.fd >= 0 }), output.count <= maximumOutputBytes {
      guard poll(&ends, 2, Self.exitCheckMilliseconds) > 0 else {
        let wasSignalled = state.withLock { $0.wasSignalled }
        if ends[1].fd < 0 || wasSignalled, hasEnded(waiting: false) { break }
        continue
      }
      if ends[0].revents != 0 {
        let count = unwritten.isEmpty ? 0 : unwritten.withUnsafeBytes { write(pipes.input, $0.baseAddress, $0.count) }
        let isBroken = count < 0 && errno != EINTR && errno != EAGAIN
        unwritten = unwritten.dropFirst(max(count, 0))
        if unwritten.isEmpty || isBroken {
          close(pipes.input)
          ends[0].fd = -1
        }
      }
      if ends[1].revents != 0 {
        let count = read(pipes.output, &chunk, chunk.count)
        if count > 0 {
          output += chunk[..<count]
        } else if count == 0 || errno != EINTR {
          close(pipes.output)
          ends[1].fd = -1
        }
      }
    }
    for end in ends where end.fd >= 0 { close(end.fd) }
    return output
  }

  /// Does not take the program's number away, which ``send(_:)`` may still need.
  private func hasEnded(waiting: Bool) -> Bool {
    guard let id = state.withLock({ $0.id }) else { return true }
    var information = siginfo_t()
    while waitid(P_PID, id_t(id), &information, WEXITED | WNOWAIT | (waiting ? 0 : WNOHANG)) != 0 {
      if errno != EINTR { return true }
    }
    return information.si_signo != 0
  }
}
