import Glibc

/// Reads a password. It is never an argument, which other users of the machine and the shell's history would see.
enum PasswordInput {
  struct Unusable: Error, Equatable, CustomStringConvertible {
    let description: String
  }

  /// More is the wrong file.
  static let maximumBytes = 1024

  /// - Parameter path: nil: standard input, where a person is asked twice.
  static func read(from path: String?) async throws -> [UInt8] {
    guard path == nil, Terminal.isTerminal(STDIN_FILENO) else {
      let input = try InputFile(path: path)
      var bytes: [UInt8] = []
      while bytes.count <= self.maximumBytes + 2, let chunk = try await input.read() { bytes += chunk }
      return try self.password(in: bytes)
    }
    let password = try self.ask("Password: ")
    guard try self.ask("Again: ") == password else { throw Unusable(description: "the two passwords differ") }
    return password
  }

  /// One line, without its end.
  static func password(in bytes: [UInt8]) throws(Unusable) -> [UInt8] {
    var line = bytes[...]
    for end in "\n\r".utf8 where line.last == end { line.removeLast() }
    guard !line.isEmpty else { throw Unusable(description: "the password is empty") }
    guard line.count <= self.maximumBytes else {
      throw Unusable(description: "the password has more than \(self.maximumBytes) bytes")
    }
    guard !line.contains(where: { $0 < 0x20 }), let text = String(validating: line, as: UTF8.self),
      !text.unicodeScalars.contains("\u{FEFF}")
    else {
      throw Unusable(
        description: "the password must be one line of UTF-8, without control characters or a byte order mark")
    }
    return Array(line)
  }

  /// Without echo. It blocks, while the program has nothing else to do.
  private static func ask(_ prompt: String) throws -> [UInt8] {
    guard let typed = getpass(prompt) else { throw SystemError(action: "cannot read the password", code: errno) }
    return try self.password(in: UnsafeBufferPointer(start: typed, count: strlen(typed)).map(UInt8.init(bitPattern:)))
  }
}
