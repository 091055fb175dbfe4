import Glibc
import NIOCore

/// The real disk: every system call on names is here.
package struct DiskFileSystem: FileSystem {
  package let bootID: UInt64?
  let scheduler = DiskScheduler()

  package init() { bootID = Self.kernelBootID }

  /// For a test that stands in for a restart of the machine.
  init(bootID: UInt64?) { self.bootID = bootID }

  /// The first half of the random UUID that the kernel draws when it starts. Containers see their host's.
  private static let kernelBootID: UInt64? = {
    let (path, uuidCharacters, halfDigits) = ("/proc/sys/kernel/random/boot_id", 36, 16)
    guard let text = try? DiskFile(path, .reading).read(at: 0, count: uuidCharacters) else { return nil }
    return UInt64(String(buffer: text).filter(\.isHexDigit).prefix(halfDigits), radix: 16)
  }()

  package func makeDirectory(_ path: String) throws(LogError) -> DirectoryCreation {
    if mkdir(path, 0o750) == 0 {
      DirectoryOwner.handOver(path)
      return .made
    }
    switch errno {
    case EEXIST: return .present
    case ENOENT: return .noParent
    default: throw .failed("make directory", path, errno: errno)
    }
  }

  package func names(inDirectory path: String) throws(LogError) -> [String] {
    guard let stream = opendir(path) else { throw .failed("list", path, errno: errno) }
    defer { closedir(stream) }
    var names: [String] = []
    while true {
      // Only errno tells a failure from the end, and a part of the names would look like lost files.
      errno = 0
      guard let entry = readdir(stream) else { break }
      let name = withUnsafePointer(to: &entry.pointee.d_name) { pointer in
        pointer.withMemoryRebound(to: CChar.self, capacity: Int(NAME_MAX) + 1) { String(cString: $0) }
      }
      if name != ".", name != ".." { names.append(name) }
    }
    guard errno == 0 else { throw .failed("list", path, errno: errno) }
    return names.sorted()
  }

  package func syncDirectory(_ path: String) throws(LogError) {
    let descriptor = Glibc.open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
    guard descriptor >= 0 else { throw .failed("open", path, errno: errno) }
    defer { close(descriptor) }
    guard fsync(descriptor) == 0 else { throw .syncFailed(file: path, errno: errno) }
  }

  package func hasFile(_ path: String) -> Bool {
    access(path, F_OK) == 0 || (errno != ENOENT && errno != ENOTDIR)
  }

  package func open(_ path: String, _ mode: FileMode) throws(LogError) -> any File {
    try DiskFile(path, mode, scheduler: scheduler)
  }

  package func openRefusingLink(_ path: String) throws(LogError) -> any File {
    try DiskFile(path, .reading, scheduler: scheduler, followsLink: false)
  }

  package func rename(_ path: String, to target: String) throws(LogError) {
    guard Glibc.rename(path, target) == 0 else { throw .failed("rename", path, errno: errno) }
  }

  package func remove(_ path: String) throws(LogError) {
    guard unlink(path) == 0 || errno == ENOENT else { throw .failed("remove", path, errno: errno) }
  }

  package func holdInode(in directory: String) throws(LogError) -> HeldInode? {
    let descriptor = Glibc.open(directory, Self.unnamedFile | O_WRONLY | O_CLOEXEC, 0o600)
    if descriptor >= 0 { return HeldInode(descriptor) }
    let error = LogError.failed("open", directory, errno: errno)
    // NFS, for one, has no files without names.
    guard case .noSpace = error else { return nil }
    throw error
  }

  /// Linux's `O_TMPFILE`, which Swift does not import.
  private static let unnamedFile = 0o20_000_000 | O_DIRECTORY
}

/// An empty file without a name. Its inode is free again with the last reference, or after a crash.
package final class HeldInode: Sendable {
  private let descriptor: Int32

  fileprivate init(_ descriptor: Int32) { self.descriptor = descriptor }

  deinit { close(descriptor) }
}
