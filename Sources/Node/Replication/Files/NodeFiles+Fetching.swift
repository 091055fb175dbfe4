import CommitLog
import LogFormat
import NIOCore
import ReplicaInterface
import ReplicatedState
import Synchronization

/// Getting files from other members.
extension NodeFiles {
  /// A member has this long for each part of a file.
  static let fetchTimeout = Duration.seconds(30)

  /// Reads all of a small file into memory.
  func read(_ file: MemberFile, from address: String, timeout: Duration = fetchTimeout) async throws -> ByteBuffer {
    let bytes = Mutex(ByteBuffer())
    try await members.read(file, from: address, timeout: timeout) { part, _ in
      bytes.withLock { _ = $0.writeImmutableBuffer(part) }
    }
    return bytes.withLock { $0 }
  }

  /// Puts a member's copy of the file on the disk, with every byte checked.
  ///
  /// - Parameter pace: is told of each part and of the bytes so far, and may wait.
  func copy(
    _ file: MergedFile, from address: String,
    pace: @escaping @Sendable (_ part: Int, _ total: UInt64) async throws -> Void = { _, _ in }
  ) async throws {
    let copy = try await runBlocking { try self.log.merged.beginCopy(of: file) }
    try await members.read(.merged(file), from: address, timeout: Self.fetchTimeout) { part, position in
      try await self.runBlocking { try copy.write(part, at: position) }
      try await pace(part.readableBytes, position + UInt64(part.readableBytes))
    }
    try await runBlocking { try self.log.merged.finish(copy, as: file) }
  }
}
