package import NIOCore

/// The file system operations that a log needs. Each operation that changes something is one call, so that a test can
/// stop the world between any two, lose what was not synced, or fail a call.
///
/// The log relies on these guarantees only: bytes are durable once ``File/sync()`` of their file returned; a name that
/// was made, renamed or removed is once ``syncDirectory(_:)`` of its directory returned; a rename replaces its target
/// at once. Before that, any part of it may be lost, sector by sector and in any order.
///
/// Errors are those of ``LogError``: `noSpace` when the disk or the quota is full, `syncFailed` from a sync, else `io`.
package protocol FileSystem: Sendable {
  /// Changes whenever the page cache may have been lost, as when the machine restarts; nil: not known.
  var bootID: UInt64? { get }
  /// Makes one directory.
  func makeDirectory(_ path: String) throws(LogError) -> DirectoryCreation
  /// The names in a directory, sorted, without `.` and `..`.
  func names(inDirectory path: String) throws(LogError) -> [String]
  func syncDirectory(_ path: String) throws(LogError)
  /// Whether there is a file of that name. True if the system does not say, so that opening it names the error.
  func hasFile(_ path: String) -> Bool
  func open(_ path: String, _ mode: FileMode) throws(LogError) -> any File
  /// Opens a file for reading, unless its name is a symbolic link.
  func openRefusingLink(_ path: String) throws(LogError) -> any File
  /// Replaces `target` when it is there.
  func rename(_ path: String, to target: String) throws(LogError)
  /// Removes a name; it is no error when it is not there. Who has the file open goes on with it.
  func remove(_ path: String) throws(LogError)
  /// Takes one of the inodes of a directory's file system; nil if this file system cannot hold one.
  func holdInode(in directory: String) throws(LogError) -> HeldInode?
}

extension FileSystem {
  /// A file system without links needs no more than this.
  package func openRefusingLink(_ path: String) throws(LogError) -> any File { try open(path, .reading) }

  package func holdInode(in directory: String) throws(LogError) -> HeldInode? { nil }
}

package enum DirectoryCreation: Sendable {
  case made
  case present
  /// The directory above it is missing.
  case noParent
}

package enum FileMode: Sendable {
  case existing
  /// As it is, and never written to.
  case reading
  /// Made anew; what was there is emptied.
  case created
  /// Made when missing, kept when there.
  case kept
}

/// An open file. Closed with the last reference, so that a reader may go on with a file that has been removed meanwhile.
package protocol File: AnyObject, Sendable {
  var path: String { get }
  func size() throws(LogError) -> UInt64
  /// Reads up to `count` bytes; fewer only at the end of the file.
  func read(at position: UInt64, count: Int) throws(LogError) -> ByteBuffer
  /// A hint: drops the file's clean pages from memory, so that the next read asks the disk.
  func evict()
  /// Writes the buffers one after the other.
  func write(_ buffers: [ByteBuffer], at position: UInt64) throws(LogError)
  /// Sends written bytes to the disk as it has room, so that a later sync finds little to do. It makes nothing durable.
  func writeBack(at position: UInt64, count: Int) throws(LogError)
  /// Returns the same file for writes that bypass the page cache, where that is possible. They must cover whole blocks, and are
  /// durable only after a sync, like any others.
  func forDirectWrites() -> any File
  /// Reserves blocks from `start` up to `end`, which read as zeros; the file is `end` long afterwards at least.
  func allocate(from start: UInt64, to end: UInt64) throws(LogError)
  func truncate(to length: UInt64) throws(LogError)
  /// Makes the data durable, and what is needed to read it back: the file's length.
  func sync() throws(LogError)
  /// Takes the file's advisory lock. False when another open file has it.
  func lock() throws(LogError) -> Bool
  /// The first `length` bytes of the file, which has them, as shared memory.
  func map(length: Int) throws(LogError) -> any MemoryMap
}

/// Shared memory of a file: what is stored to it reaches the disk in any order, or never. Unmapped with the last reference.
package protocol MemoryMap: AnyObject, Sendable {
  var bytes: UnsafeMutableRawBufferPointer { get }
}

extension File {
  package func writeBack(at position: UInt64, count: Int) throws(LogError) {}
  package func evict() {}
  package func forDirectWrites() -> any File { self }
}
