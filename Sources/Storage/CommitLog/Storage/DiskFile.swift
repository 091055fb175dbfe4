import CCommitLog
import Glibc
import LogFormat
package import NIOCore
import Synchronization

/// A file on the real disk: every system call on an open file is here.
package final class DiskFile: File {
  package let path: String
  /// nil for a file that is no part of a log.
  let scheduler: DiskScheduler?
  private let descriptor: Int32
  private let isLocked = Atomic(false)
  private let isDirect = Atomic(false)

  package convenience init(_ path: String, _ mode: FileMode) throws(LogError) {
    try self.init(path, mode, scheduler: nil)
  }

  /// Root runs tools in the server's directory, whose owner must not reach other users' files through links.
  convenience init(
    _ path: String, _ mode: FileMode, scheduler: DiskScheduler?, followsLink: Bool = true
  ) throws(LogError) {
    let isNew = mode == .created || (mode == .kept && access(path, F_OK) != 0)
    var descriptor = retrying { open(path, mode.flags | O_NOFOLLOW, 0o640) }
    if descriptor < 0, errno == ELOOP, followsLink { descriptor = try Self.openLink(path, mode) }
    guard descriptor >= 0 else { throw .failed("open", path, errno: errno) }
    if isNew { DirectoryOwner.handOver(path) }
    self.init(path: path, descriptor: descriptor, scheduler: scheduler)
  }

  /// Returns the result of `open` for a name that is a symbolic link.
  private static func openLink(_ path: String, _ mode: FileMode) throws(LogError) -> Int32 {
    let refusal = LogError.io(operation: "open", file: path, errno: ELOOP)
    switch mode {
    case .kept: throw refusal
    case .created:
      unlink(path)
      return retrying { open(path, mode.flags | O_NOFOLLOW, 0o640) }
    case .reading, .existing:
      let descriptor = retrying { open(path, mode.flags) }
      guard descriptor >= 0, mode == .existing, geteuid() == 0 else { return descriptor }
      var link = stat()
      var target = stat()
      guard lstat(path, &link) == 0, link.st_mode & S_IFMT == S_IFLNK, fstat(descriptor, &target) == 0,
        link.st_uid == 0 || link.st_uid == target.st_uid
      else {
        close(descriptor)
        throw refusal
      }
      return descriptor
    }
  }

  private init(path: String, descriptor: Int32, scheduler: DiskScheduler?) {
    self.path = path
    self.descriptor = descriptor
    self.scheduler = scheduler
  }

  deinit {
    // A child between fork and exec has the descriptor too, and with it the lock, until it is taken off (flock(2)).
    if isLocked.load(ordering: .relaxed) { flock(descriptor, LOCK_UN) }
    close(descriptor)
  }

  func isCached(at position: UInt64, count: Int) -> Bool {
    // A damaged index can name any position.
    guard count > 0, let end = Int(exactly: position)?.addingReportingOverflow(count), !end.overflow else {
      return true
    }
    guard let scheduler else { return true }
    let isCached = ccommitlog_is_cached(descriptor, off_t(position), count) != 0
    if scheduler.seesPageCache.load(ordering: .relaxed) { return isCached }
    if isCached { scheduler.seesPageCache.store(true, ordering: .relaxed) }
    return true
  }

  /// The kernel reads exactly this range, and nothing ahead of it.
  func beginLoading(at position: UInt64, count: Int) {
    posix_fadvise(descriptor, off_t(position), off_t(count), POSIX_FADV_WILLNEED)
  }

  func awaitLoading(at position: UInt64, count: Int) {
    _ = try? readMissing(at: position + UInt64(count) - 1, count: 1)
  }

  /// Reads bytes that the page cache lacked. If it still lacks them, the file system has a cache of its own.
  private func readMissing(at position: UInt64, count: Int) throws(LogError) -> ByteBuffer {
    let bytes = try readNow(at: position, count: count)
    if bytes.readableBytes > 0, !isCached(at: position, count: 1) {
      scheduler?.seesPageCache.store(false, ordering: .relaxed)
    }
    return bytes
  }

  func cachedPages(length: Int) -> CachedPages? { CachedPages(descriptor: descriptor, length: length) }

  package func evict() { posix_fadvise(descriptor, 0, 0, POSIX_FADV_DONTNEED) }

  package func size() throws(LogError) -> UInt64 {
    var status = stat()
    guard fstat(descriptor, &status) == 0 else { throw .failed("stat", path, errno: errno) }
    return UInt64(status.st_size)
  }

  /// The kernel may read ahead of smaller reads by itself, which costs the volume little.
  private static let leastLoadedBytes = 32 << 10

  /// A read that misses the page cache waits for its turn.
  package func read(at position: UInt64, count: Int) throws(LogError) -> ByteBuffer {
    guard let scheduler, !isCached(at: position, count: count) else { return try readNow(at: position, count: count) }
    let available = Int(clamping: max(try size(), position) - position)
    let range = FileRange(file: self, position: position, count: min(count, available))
    guard count < Self.leastLoadedBytes else {
      range.load(readingAheadTo: position + UInt64(available))
      return try readNow(at: position, count: count)
    }
    guard !isCached(at: position, count: range.count) else { return try readNow(at: position, count: count) }
    var bytes = ByteBuffer()
    try scheduler.background([range]) { (_) throws(LogError) in bytes = try readMissing(at: position, count: count) }
    return bytes
  }

  private func readNow(at position: UInt64, count: Int) throws(LogError) -> ByteBuffer {
    var buffer = ByteBufferAllocator().buffer(capacity: count)
    var failure: Int32?
    while buffer.readableBytes < count, failure == nil {
      let offset = off_t(position) + off_t(buffer.readableBytes)
      let wanted = count - buffer.readableBytes
      let got = buffer.writeWithUnsafeMutableBytes(minimumWritableBytes: wanted) { bytes in
        let result = retrying { pread(descriptor, bytes.baseAddress, wanted, offset) }
        if result < 0 { failure = errno }
        return max(result, 0)
      }
      if got == 0 { break }
    }
    if let failure { throw .failed("read", path, errno: failure) }
    return buffer
  }

  package func forDirectWrites() -> any File {
    // O_DIRECT holds for all copies of a descriptor, and the file's name may have changed.
    let second = retrying { open("/proc/self/fd/\(descriptor)", O_WRONLY | O_CLOEXEC) }
    guard second >= 0 else { return self }
    let file = DiskFile(path: path, descriptor: second, scheduler: scheduler)
    file.isDirect.store(ccommitlog_set_direct(second, 1) == 0, ordering: .relaxed)
    return file
  }

  /// The kernel wants aligned memory for a direct write, so the bytes are copied in pieces of this size: a batch of the default
  /// size fits with the blocks at its ends.
  private static let directPieceBytes = 2 << 20
  private static let directAlignment = 4096

  private func writeAligned(_ buffers: [ByteBuffer], at start: UInt64) throws(LogError) {
    let piece = UnsafeMutableRawBufferPointer.allocate(
      byteCount: min(buffers.reduce(0) { $0 + $1.readableBytes }, Self.directPieceBytes),
      alignment: Self.directAlignment)
    defer { piece.deallocate() }
    var (position, filled) = (start, 0)
    func writePiece() throws(LogError) {
      var vector = iovec(iov_base: piece.baseAddress, iov_len: filled)
      try withUnsafeMutablePointer(to: &vector) { (vector) throws(LogError) in
        try write(UnsafeMutableBufferPointer(start: vector, count: 1), at: position)
      }
      (position, filled) = (position + UInt64(filled), 0)
    }
    for var buffer in buffers {
      while buffer.readableBytes > 0 {
        let free = UnsafeMutableRawBufferPointer(rebasing: piece[filled...])
        filled += buffer.readWithUnsafeReadableBytes { bytes in
          free.copyMemory(from: UnsafeRawBufferPointer(rebasing: bytes.prefix(free.count)))
          return min(bytes.count, free.count)
        }
        if filled == piece.count { try writePiece() }
      }
    }
    if filled > 0 { try writePiece() }
  }

  /// As few calls as the kernel allows.
  package func write(_ buffers: [ByteBuffer], at position: UInt64) throws(LogError) {
    if isDirect.load(ordering: .relaxed) {
      return try inForeground { () throws(LogError) in try writeAligned(buffers, at: position) }
    }
    // The storage of each buffer is held by `buffers` until the end of this function, so the addresses stay valid.
    defer { withExtendedLifetime(buffers) {} }
    try withUnsafeTemporaryAllocation(of: iovec.self, capacity: buffers.count) { (vectors) throws(LogError) in
      for (index, buffer) in buffers.enumerated() {
        let vector = buffer.withUnsafeReadableBytes { bytes in
          iovec(iov_base: UnsafeMutableRawPointer(mutating: bytes.baseAddress), iov_len: bytes.count)
        }
        vectors.initializeElement(at: index, to: vector)
      }
      try write(vectors, at: position)
    }
  }

  private func write(_ vectors: UnsafeMutableBufferPointer<iovec>, at position: UInt64) throws(LogError) {
    var position = off_t(position)
    var first = 0
    while first < vectors.count {
      let number = Int32(min(vectors.count - first, Self.maximumVectors))
      let written = retrying { pwritev(descriptor, vectors.baseAddress?.advanced(by: first), number, position) }
      // Some file systems accept O_DIRECT and refuse the write, or need larger blocks.
      if written < 0, errno == EINVAL, isDirect.exchange(false, ordering: .relaxed),
        ccommitlog_set_direct(descriptor, 0) == 0
      {
        continue
      }
      guard written >= 0 else { throw .failed("write", path, errno: errno) }
      position += off_t(written)
      var rest = written
      while first < vectors.count, rest >= vectors[first].iov_len {
        rest -= vectors[first].iov_len
        first += 1
      }
      if rest > 0 {
        vectors[first].iov_base += rest
        vectors[first].iov_len -= rest
      }
    }
  }

  /// IOV_MAX of Linux.
  private static let maximumVectors = 1024

  /// Where the file system cannot reserve blocks, or a sandbox forbids it, only the length grows.
  package func allocate(from start: UInt64, to end: UInt64) throws(LogError) {
    let result = ccommitlog_fallocate(descriptor, off_t(start), off_t(end - start))
    switch result {
    case 0: return
    case EOPNOTSUPP, ENOSYS, EPERM, EINVAL: if try size() < end { try truncate(to: end) }
    default: throw .failed("allocate", path, errno: result)
    }
  }

  package func truncate(to length: UInt64) throws(LogError) {
    guard retrying({ ftruncate(descriptor, off_t(length)) }) == 0 else {
      throw .failed("truncate", path, errno: errno)
    }
  }

  package func writeBack(at position: UInt64, count: Int) throws(LogError) {
    let range = FileRange(file: self, position: position, count: count)
    guard let scheduler, scheduler.yields else { return try writeBack(range, waits: false) }
    try scheduler.background(range.operations) { (round) throws(LogError) in
      let count = round.reduce(0) { $0 + $1.count }
      try writeBack(FileRange(file: self, position: round[round.startIndex].position, count: count), waits: true)
    }
  }

  private func writeBack(_ range: FileRange, waits: Bool) throws(LogError) {
    let (position, count) = (off_t(range.position), off_t(range.count))
    // Some sandboxes and file systems lack the call. A sync reports any other cause again.
    guard ccommitlog_write_back(descriptor, position, count, 0) == 0 else { return try syncNow() }
    guard waits, case let failure = ccommitlog_write_back(descriptor, position, count, 1), failure != 0 else { return }
    throw .syncFailed(file: path, errno: failure)
  }

  package func sync() throws(LogError) { try inForeground(syncNow) }

  private func syncNow() throws(LogError) {
    guard retrying({ fdatasync(descriptor) }) == 0 else { throw .syncFailed(file: path, errno: errno) }
  }

  private func inForeground(_ body: () throws(LogError) -> Void) throws(LogError) {
    if let scheduler { try scheduler.foreground(body) } else { try body() }
  }

  package func lock() throws(LogError) -> Bool {
    if retrying({ flock(descriptor, LOCK_EX | LOCK_NB) }) == 0 {
      isLocked.store(true, ordering: .relaxed)
      return true
    }
    guard errno == EWOULDBLOCK else { throw .failed("lock", path, errno: errno) }
    return false
  }

  package func map(length: Int) throws(LogError) -> any MemoryMap {
    try MappedFile(descriptor: descriptor, path: path, length: length)
  }
}

extension FileMode {
  fileprivate var flags: Int32 {
    switch self {
    case .existing: O_RDWR | O_CLOEXEC
    case .reading: O_RDONLY | O_CLOEXEC
    case .created: O_RDWR | O_CLOEXEC | O_CREAT | O_TRUNC
    case .kept: O_RDWR | O_CLOEXEC | O_CREAT
    }
  }
}

/// Repeats a system call that a signal interrupted.
private func retrying<Result: SignedInteger>(_ call: () -> Result) -> Result {
  while true {
    let result = call()
    if result != -1 || errno != EINTR { return result }
  }
}

/// A shared mapping of a file.
final class MappedFile: MemoryMap {
  nonisolated(unsafe) let bytes: UnsafeMutableRawBufferPointer  // The address is fixed; its users order their stores.

  init(descriptor: Int32, path: String, length: Int) throws(LogError) {
    guard let base = mmap(nil, length, PROT_READ | PROT_WRITE, MAP_SHARED, descriptor, 0), base != MAP_FAILED else {
      throw .failed("map", path, errno: errno)
    }
    bytes = UnsafeMutableRawBufferPointer(start: base, count: length)
  }

  deinit {
    munmap(bytes.baseAddress, bytes.count)
  }
}

/// Memory of its own, for an index on a disk that has no space for it.
final class AnonymousMemory: MemoryMap {
  nonisolated(unsafe) let bytes: UnsafeMutableRawBufferPointer  // The address is fixed; its users order their stores.

  init(length: Int) {
    bytes = .allocate(byteCount: length, alignment: MemoryLayout<UInt64>.alignment)
    bytes.initializeMemory(as: UInt8.self, repeating: 0)
  }

  deinit {
    bytes.deallocate()
  }
}
