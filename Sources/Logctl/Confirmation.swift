import Glibc

/// Asks a person before something that cannot be undone.
struct Confirmation: Sendable {
  /// Nobody is there to be asked.
  struct Missing: Error, Equatable, CustomStringConvertible {
    let operation: String

    var description: String { "to \(self.operation) without being asked, add --yes" }
  }

  /// The answer was another one.
  struct Refused: Error, Equatable, CustomStringConvertible {
    var description: String { "nothing was changed" }
  }

  /// Whether there is a person.
  var isTerminal = Terminal.isTerminal(STDIN_FILENO) && Terminal.isTerminal(STDERR_FILENO)
  var write: @Sendable (String) throws -> Void = { try Terminal.write(Array($0.utf8), to: STDERR_FILENO) }
  /// A line; `nil` at the end of the input.
  var read: @Sendable () async throws -> String? = {
    try await InputFile(path: nil).read().map { String(decoding: $0, as: UTF8.self) }
  }

  /// - Parameters:
  ///   - operation: "delete topic orders".
  ///   - word: that is to be typed.
  /// - Throws: ``Missing`` or ``Refused``.
  func ask(before operation: String, word: String) async throws {
    guard self.isTerminal else { throw Missing(operation: operation) }
    try self.write("Type \(word) to \(operation): ")
    let answer = try await self.read() ?? ""
    guard answer.trimmingSuffix(while: \.isWhitespace) == word else { throw Refused() }
  }
}

extension String {
  fileprivate func trimmingSuffix(while isDropped: (Character) -> Bool) -> Substring {
    self.lastIndex { !isDropped($0) }.map { self[...$0] } ?? ""
  }
}
