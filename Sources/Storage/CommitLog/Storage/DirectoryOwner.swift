import Glibc

/// The owner and group of a directory on the real disk. The server runs as that user, while its administrator runs
/// tools as root.
struct DirectoryOwner {
  private let directory: stat

  /// nil if the directory cannot be looked at, which the next call on it reports.
  init?(of path: String) {
    var status = stat()
    guard stat(path, &status) == 0 else { return nil }
    directory = status
  }

  var description: String { "user \(directory.st_uid)" }

  /// Gives a file or directory that root has just made to the owner of the directory that it is in. Where that is
  /// forbidden, the process goes on with its own file.
  static func handOver(_ path: String) {
    guard geteuid() == 0, let owner = DirectoryOwner(of: Directory.parent(of: path)) else { return }
    try? owner.withEntry(path) { (descriptor, status) throws(LogError) in try owner.take(descriptor, status, path) }
  }

  static func isRoots(_ path: String) -> Bool {
    var file = stat()
    return lstat(path, &file) == 0 && file.st_uid == 0
  }

  /// Whether the owner can open the file for what the server does with it.
  func canUse(_ path: String, writes: Bool) -> Bool {
    var file = stat()
    guard directory.st_uid != 0, lstat(path, &file) == 0, file.st_mode & S_IFMT == S_IFREG else { return true }
    let needed = writes ? S_IROTH | S_IWOTH : S_IROTH
    if file.st_uid == directory.st_uid { return file.st_mode >> 6 & needed == needed }
    // In a directory that others may write to, the server may run as one of them.
    if file.st_uid != 0, directory.st_mode & (S_IWGRP | S_IWOTH) != 0 { return true }
    return (file.st_gid == directory.st_gid ? file.st_mode >> 3 : file.st_mode) & needed == needed
  }

  /// Makes the file the owner's, to read and to write.
  func reclaim(_ path: String) throws(LogError) {
    try withEntry(path) { (descriptor, status) throws(LogError) in
      try take(descriptor, status, path)
      guard chmod(Self.link(to: descriptor), status.st_mode & 0o777 | S_IRUSR | S_IWUSR) == 0 else {
        throw .failed("change the mode of", path, errno: errno)
      }
    }
  }

  private func take(_ descriptor: Int32, _ status: stat, _ path: String) throws(LogError) {
    guard status.st_uid != directory.st_uid || (geteuid() == 0 && status.st_gid != directory.st_gid) else { return }
    guard chown(Self.link(to: descriptor), directory.st_uid, directory.st_gid) == 0 else {
      throw .failed("change the owner of", path, errno: errno)
    }
  }

  /// Glibc's module hides `O_PATH`, which opens a name without any right to the file.
  private static let pathOnly: Int32 = 0o10_000_000

  private static func link(to descriptor: Int32) -> String { "/proc/self/fd/\(descriptor)" }

  /// Links are refused, or the owner could have root give away any file of the machine.
  private func withEntry(_ path: String, _ body: (Int32, stat) throws(LogError) -> Void) throws(LogError) {
    let descriptor = open(path, Self.pathOnly | O_NOFOLLOW | O_CLOEXEC)
    guard descriptor >= 0 else { throw .failed("open", path, errno: errno) }
    defer { close(descriptor) }
    var status = stat()
    guard fstat(descriptor, &status) == 0 else { throw .failed("stat", path, errno: errno) }
    let kind = status.st_mode & S_IFMT
    guard kind == S_IFDIR || (kind == S_IFREG && status.st_nlink == 1) else {
      throw .io(operation: "change the owner of", file: path, errno: EMLINK)
    }
    try body(descriptor, status)
  }
}

extension DiskFileSystem {
  /// Makes a data directory and those above it, as far as they are missing. Root's get the owner of their parent.
  package func makeDirectories(_ path: String) throws(LogError) { _ = try Directory(path, in: self) }

  /// Gives a file that root has made by other means to the owner of its directory.
  package func handOver(_ path: String) { DirectoryOwner.handOver(path) }
}
