#if canImport(Glibc)
import Glibc
#else
import Darwin
#endif

/// Files that are read and written as a whole.
package enum SmallFile {
  package enum Mode: UInt32, Sendable {
    /// For all to read.
    case shared = 0o644
    /// For its owner only.
    case secret = 0o600
  }

  /// More than certificates, policies and settings take.
  package static let defaultLimit = 1 << 20

  /// - Throws: ``FileError``, also when the file is longer than `limit` bytes.
  package static func read(_ path: String, limit: Int = defaultLimit) throws(FileError) -> [UInt8] {
    let descriptor = open(path, O_RDONLY | O_CLOEXEC)
    guard descriptor >= 0 else { throw error(path, "open it") }
    defer { close(descriptor) }
    var bytes: [UInt8] = []
    var buffer = [UInt8](repeating: 0, count: 16 * 1024)
    while true {
      let count = systemRead(descriptor, &buffer, buffer.count)
      if count < 0 {
        guard errno == EINTR else { throw error(path, "read it") }
      } else if count == 0 {
        return bytes
      } else {
        bytes += buffer[..<count]
        guard bytes.count <= limit else { throw FileError(path: path, problem: .tooLong(limit: limit)) }
      }
    }
  }

  /// Writes a file that is there as a whole or not at all, whenever the machine stops. It is never open to others than its
  /// mode says, not even for a moment.
  ///
  /// - Parameter overwrites: whether a file of that name is replaced. If not, none is, whoever makes one at the same time.
  package static func write(_ text: String, to path: String, _ mode: Mode, overwrites: Bool) throws(FileError) {
    let temporary = "\(path).\(UInt64.random(in: .min ... .max)).tmp"
    // Gone already once it was renamed.
    defer { unlink(temporary) }
    try fill(temporary, Array(text.utf8), mode_t(mode.rawValue))
    if overwrites {
      guard rename(temporary, path) == 0 else { throw error(path, "write it") }
    } else if systemLink(temporary, path) != 0 {
      // Unlike rename, link does not replace.
      throw errno == EEXIST ? FileError(path: path, problem: .exists) : error(path, "write it")
    }
    try sync(directoryOf: path)
  }

  /// Gives a file of somebody else other contents, as a whole or not at all. It keeps its mode, and links that lead to it go on doing so.
  package static func replaceContents(of path: String, by bytes: [UInt8]) throws(FileError) {
    guard let resolved = realpath(path, nil) else { throw error(path, "find it") }
    defer { free(resolved) }
    let target = String(cString: resolved)
    var status = stat()
    guard stat(target, &status) == 0 else { throw error(path, "read its mode") }
    let temporary = "\(target).\(UInt64.random(in: .min ... .max)).tmp"
    defer { unlink(temporary) }
    try fill(temporary, bytes, status.st_mode & 0o7777)
    guard rename(temporary, target) == 0 else { throw error(path, "write it") }
    try sync(directoryOf: target)
  }

  /// As `write`, for a file that only one process writes, so that a crash leaves at most one temporary file, which the next write removes.
  package static func replace(_ path: String, with bytes: [UInt8]) throws(FileError) {
    let temporary = path + ".new"
    unlink(temporary)
    defer { unlink(temporary) }
    try fill(temporary, bytes, mode_t(Mode.secret.rawValue))
    guard rename(temporary, path) == 0 else { throw error(path, "write it") }
    try sync(directoryOf: path)
  }

  private static func fill(_ path: String, _ bytes: [UInt8], _ mode: mode_t) throws(FileError) {
    let descriptor = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, mode)
    guard descriptor >= 0 else { throw error(path, "write it") }
    defer { close(descriptor) }
    // The umask may have taken away what others are to have.
    guard fchmod(descriptor, mode) == 0 else { throw error(path, "set its mode") }
    var written = 0
    while written < bytes.count {
      let count = bytes.withUnsafeBytes { systemWrite(descriptor, $0.baseAddress! + written, $0.count - written) }
      guard count >= 0 || errno == EINTR else { throw error(path, "write it") }
      written += max(count, 0)
    }
    guard fsync(descriptor) == 0 else { throw error(path, "sync it") }
  }

  /// Makes a directory for its owner only, if there is none.
  package static func makeDirectory(_ path: String) throws(FileError) {
    guard mkdir(path, 0o700) == 0 || errno == EEXIST else { throw error(path, "create the directory") }
    try sync(directoryOf: path)
  }

  /// Makes a directory and those above it, as far as there are none.
  package static func makeDirectories(_ path: String, mode: UInt32) throws(FileError) {
    guard !exists(path) else { return }
    if case let parent = directory(of: path), parent != path { try makeDirectories(parent, mode: mode) }
    guard mkdir(path, mode_t(mode)) == 0 || errno == EEXIST else { throw error(path, "create the directory") }
  }

  package static func exists(_ path: String) -> Bool { access(path, F_OK) == 0 }

  /// Replaces `path` by `source`.
  package static func move(_ source: String, to path: String) throws(FileError) {
    guard rename(source, path) == 0 else { throw error(source, "rename it to \(path)") }
    try sync(directoryOf: path)
  }

  /// Gives a file a second name, unless that exists.
  package static func link(_ path: String, as other: String) throws(FileError) {
    guard systemLink(path, other) == 0 || errno == EEXIST else { throw error(path, "link it as \(other)") }
    try sync(directoryOf: path)
  }

  package static func remove(_ path: String) throws(FileError) {
    guard unlink(path) == 0 || errno == ENOENT else { throw error(path, "remove it") }
    try sync(directoryOf: path)
  }

  /// The names in a directory, sorted.
  package static func names(in path: String) throws(FileError) -> [String] {
    guard let directory = opendir(path) else { throw error(path, "list it") }
    defer { closedir(directory) }
    var names: [String] = []
    while true {
      // Only errno tells a failure from the end.
      errno = 0
      guard let entry = readdir(directory) else { break }
      let name = withUnsafePointer(to: &entry.pointee.d_name) {
        $0.withMemoryRebound(to: CChar.self, capacity: Int(NAME_MAX) + 1) { String(cString: $0) }
      }
      if name != ".", name != ".." { names.append(name) }
    }
    guard errno == 0 else { throw error(path, "list it") }
    return names.sorted()
  }

  /// A new name is durable once its directory is.
  private static func sync(directoryOf path: String) throws(FileError) {
    let directory = directory(of: path)
    let descriptor = open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
    guard descriptor >= 0 else { throw error(directory, "open it") }
    defer { close(descriptor) }
    guard fsync(descriptor) == 0 else { throw error(directory, "sync it") }
  }

  /// Where a file is: `.` when the path does not say.
  package static func directory(of path: String) -> String {
    guard let slash = path.lastIndex(of: "/") else { return "." }
    return slash == path.startIndex ? "/" : String(path[..<slash])
  }

  private static func error(_ path: String, _ action: String) -> FileError {
    FileError(path: path, problem: .system(action: action, code: errno))
  }
}

// SmallFile's methods hide these functions of the C library, whose module has another name on each system.
private func systemRead(_ file: Int32, _ bytes: UnsafeMutableRawPointer, _ count: Int) -> Int {
  read(file, bytes, count)
}
private func systemWrite(_ file: Int32, _ bytes: UnsafeRawPointer, _ count: Int) -> Int { write(file, bytes, count) }
private func systemLink(_ path: String, _ other: String) -> Int32 { link(path, other) }

/// Why a file cannot be read or written.
package struct FileError: Error, Hashable {
  package let path: String
  package let problem: Problem

  package init(path: String, problem: Problem) {
    self.path = path
    self.problem = problem
  }

  package enum Problem: Hashable, Sendable {
    case system(action: String, code: Int32)
    case tooLong(limit: Int)
    case exists
  }
}

extension FileError {
  package var isMissingFile: Bool {
    if case .system(_, ENOENT) = problem { true } else { false }
  }
}

extension FileError: CustomStringConvertible {
  package var description: String { "\(path): \(problem)" }
}

extension FileError.Problem: CustomStringConvertible {
  package var description: String {
    switch self {
    case .system(let action, let code): "cannot \(action): \(String(cString: strerror(code)).lowercased())"
    case .tooLong(let limit): "it is longer than \(limit) bytes"
    case .exists: "it already exists, and was left unchanged"
    }
  }
}
