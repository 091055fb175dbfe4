import Glibc

/// A program that is run for its standard output. Its errors go where ours go; it has nothing to read.
package enum Subprocess {
  /// A credential is a few KiB; a program that never stops writing must not fill the memory.
  private static let maximumOutputBytes = 1 << 20

  /// Worded to follow the name of the program.
  package struct Failure: Error, CustomStringConvertible {
    package let description: String

    fileprivate init(_ description: String) { self.description = description }
  }

  package typealias Ending = ProcessGroup.Ending

  /// Cancellation kills the program, with all that it has started.
  ///
  /// - Parameters:
  ///   - command: a path, or a name that is looked up in `PATH`.
  ///   - offloading: runs its argument on a thread that may block.
  package static func output(
    of command: String, _ arguments: [String], environment: [String: String],
    offloading: (@escaping @Sendable () -> Ending) async throws -> Ending
  ) async throws(Failure) -> [UInt8] {
    let child: ProcessGroup
    do {
      child = try ProcessGroup(command, arguments, environment: environment, maximumOutputBytes: maximumOutputBytes)
    } catch {
      throw Failure(error.description)
    }
    let ending = await withTaskCancellationHandler {
      try? await offloading { child.finish() }
    } onCancel: {
      child.send(SIGKILL)
    }
    guard let ending else { throw Failure("was abandoned because this process is shutting down") }
    guard case .exited(status: 0, let output) = ending else { throw Failure(ending.description) }
    return output
  }
}
