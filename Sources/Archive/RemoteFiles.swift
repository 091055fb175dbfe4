package import CommitLog
package import NIOCore

/// The objects of stored files, in whichever folder the manifest says.
///
/// A call throws ``ObjectFault`` if the store works, and the object is missing or damaged.
package struct RemoteFiles: Sendable {
  /// Runs work that blocks on the disk.
  package typealias Blocking = @Sendable (@escaping @Sendable () throws -> Void) async throws -> Void

  private static let partBytes: UInt64 = 8 << 20
  /// The first request for a directory gets that of 1,700 runs.
  private static let likelyDirectoryBytes: UInt64 = 128 << 10
  /// Requests for directories at a time.
  private static let width = 32

  private let store: any ObjectStore

  package init(_ store: any ObjectStore) { self.store = store }

  package func read(_ chunk: RemoteChunk, in folder: RemoteFolder) async throws -> ByteBuffer {
    try await read(chunk.file, chunk.range, in: folder)
  }

  private func read(_ file: MergedFile, _ range: Range<UInt64>, in folder: RemoteFolder) async throws -> ByteBuffer {
    do { return try await store.store(at: folder.url).read(folder.key(file), range, of: file.bytes) } catch {
      throw (error as? ObjectFault).map { ObjectFault(key: folder.url(of: file), damage: $0.damage) } ?? error
    }
  }

  /// This also shows that the object has the file's size, and that these credentials can read it.
  package func directory(of file: MergedFile, in folder: RemoteFolder) async throws -> FileDirectory {
    var tail = try await read(file, file.bytes - min(file.bytes, Self.likelyDirectoryBytes)..<file.bytes, in: folder)
    let bytes = FileDirectory.bytes(endingWith: tail)
    if bytes > tail.readableBytes, bytes <= min(file.bytes, UInt64(MergedFiles.maximumIndexBytes)) {
      tail = try await read(file, file.bytes - bytes..<file.bytes, in: folder)
    }
    do { return try FileDirectory(file, tail: tail) } catch { throw Self.fault(error, of: file, in: folder) }
  }

  package func directories(of files: [(file: MergedFile, folder: RemoteFolder)]) async throws -> [FileDirectory] {
    try await files.map(width: Self.width) { try await directory(of: $0.file, in: $0.folder) }
  }

  /// Puts the file on the disk, with every byte checked.
  ///
  /// - Parameter progress: told of the bytes so far.
  package func download(
    _ file: MergedFile, in folder: RemoteFolder, to merged: MergedFiles, blocking: Blocking = { try $0() },
    progress: (UInt64) -> Void
  ) async throws {
    let copy = try merged.beginCopy(of: file)
    for position in stride(from: 0, to: file.bytes, by: Int(Self.partBytes)) {
      try Task.checkCancellation()
      let part = try await read(file, position..<min(file.bytes, position + Self.partBytes), in: folder)
      try await blocking { try copy.write(part, at: position) }
      progress(position)
    }
    try await blocking {
      do throws(LogError) { try merged.finish(copy, as: file) } catch { throw Self.fault(error, of: file, in: folder) }
    }
  }

  /// Fills the cache for the only reader of a log that no server has open.
  package func load(_ chunks: [RemoteChunk], into merged: MergedFiles) async throws {
    if case .failed(_, let why, _) = merged.withChunks({ $0.demand(chunks, at: .now()) }) { throw ArchiveError(why) }
    while case let next = merged.withChunks({ $0.nextLoads() }), !next.isEmpty {
      _ = try await next.map(width: next.count) { chunk in
        guard let folder = merged.folder(of: chunk.file) else { throw ArchiveError("\(chunk.file.name) is not stored") }
        let bytes = try await read(chunk, in: folder)
        merged.withChunks { $0.finish(chunk, with: .success(bytes), at: .now()) }
      }
    }
  }

  private static func fault(_ error: LogError, of file: MergedFile, in folder: RemoteFolder) -> any Error {
    guard case .damaged(_, _, let what) = error else { return error }
    return ObjectFault(key: folder.url(of: file), damage: what)
  }
}

extension RemoteFolder {
  func key(_ file: MergedFile) -> String { ArchiveFolder(name: name).key(file) }

  package func url(of file: MergedFile) -> String { "\(url)/\(key(file))" }
}
