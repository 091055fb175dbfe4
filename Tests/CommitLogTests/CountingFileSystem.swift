import Glibc
import NIOCore
import Synchronization

@testable import CommitLog
@testable import LogFormat

/// The real disk, which counts the bytes that are read from it.
final class CountingFileSystem: FileSystem {
  private let base = DiskFileSystem()
  fileprivate let count = Atomic(0)
  /// Creating a file whose name contains this fails as on a full disk.
  let refusedName = Mutex<String?>(nil)
  /// Opening a file whose name contains this fails with ``unreadableErrno``.
  let unreadableName = Mutex<String?>(nil)
  let unreadableErrno = Mutex(EACCES)

  var readBytes: Int { count.load(ordering: .relaxed) }

  var bootID: UInt64? { base.bootID }

  func makeDirectory(_ path: String) throws(LogError) -> DirectoryCreation { try base.makeDirectory(path) }
  func names(inDirectory path: String) throws(LogError) -> [String] { try base.names(inDirectory: path) }
  func syncDirectory(_ path: String) throws(LogError) { try base.syncDirectory(path) }
  func hasFile(_ path: String) -> Bool { base.hasFile(path) }
  func rename(_ path: String, to target: String) throws(LogError) { try base.rename(path, to: target) }
  func remove(_ path: String) throws(LogError) { try base.remove(path) }
  func openRefusingLink(_ path: String) throws(LogError) -> any File { try base.openRefusingLink(path) }

  func open(_ path: String, _ mode: FileMode) throws(LogError) -> any File {
    if mode == .created, let refused = refusedName.withLock({ $0 }), path.contains(refused) {
      throw .noSpace(file: path)
    }
    if unreadableName.withLock({ $0.map { path.contains($0) } }) == true {
      throw .io(operation: "open", file: path, errno: unreadableErrno.withLock { $0 })
    }
    return CountedFile(try base.open(path, mode), in: self)
  }
}

private final class CountedFile: File {
  private let base: any File
  private let disk: CountingFileSystem

  init(_ base: any File, in disk: CountingFileSystem) { (self.base, self.disk) = (base, disk) }

  var path: String { base.path }

  func read(at position: UInt64, count: Int) throws(LogError) -> ByteBuffer {
    let bytes = try base.read(at: position, count: count)
    disk.count.add(bytes.readableBytes, ordering: .relaxed)
    return bytes
  }

  func size() throws(LogError) -> UInt64 { try base.size() }
  func write(_ buffers: [ByteBuffer], at position: UInt64) throws(LogError) { try base.write(buffers, at: position) }
  func allocate(from start: UInt64, to end: UInt64) throws(LogError) { try base.allocate(from: start, to: end) }
  func truncate(to length: UInt64) throws(LogError) { try base.truncate(to: length) }
  func sync() throws(LogError) { try base.sync() }
  func lock() throws(LogError) -> Bool { try base.lock() }
  func map(length: Int) throws(LogError) -> any MemoryMap { try base.map(length: length) }
}
