import Basics
package import CommitLog
import LogFormat
package import NIOCore
package import ReplicatedState

/// The objects of stored files, in whichever folder the manifest says.
///
/// A call throws ``ObjectFault`` if the store works, and the object is missing, damaged or refused.
package struct RemoteFiles: Sendable {
  /// Runs work that blocks on the disk.
  package typealias Blocking = @Sendable (@escaping @Sendable () throws -> Void) async throws -> Void

  /// One request of a download or a verification gets this much.
  package static let partBytes: UInt64 = 8 << 20
  /// These requests at a time hide the store's latency, and take 32 MiB of memory for each file.
  private static let partWidth = 4
  /// The first request for a directory gets that of 1,700 runs.
  private static let likelyDirectoryBytes: UInt64 = 128 << 10
  /// Requests for directories at a time.
  private static let width = 32

  private let store: any ObjectStore
  private let partBytes: UInt64

  package init(_ store: any ObjectStore, partBytes: UInt64 = Self.partBytes) {
    (self.store, self.partBytes) = (store, partBytes)
  }

  package func read(_ chunk: RemoteChunk, in folder: RemoteFolder) async throws -> ByteBuffer {
    try await read(chunk.file, chunk.range, in: folder)
  }

  private func read(_ file: MergedFile, _ range: Range<UInt64>, in folder: RemoteFolder) async throws -> ByteBuffer {
    do {
      return try await store.store(at: folder.url).read(folder.key(file), range, of: file.bytes, blamesRefusal: true)
    } catch var fault as ObjectFault {
      fault.key = folder.url(of: file)
      throw fault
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

  /// One faulty object holds up no other.
  package func directories(
    of files: [(file: MergedFile, folder: RemoteFolder)]
  ) async throws -> [Result<FileDirectory, ObjectFault>] {
    try await files.map(width: Self.width) {
      do { return .success(try await directory(of: $0.file, in: $0.folder)) } catch let fault as ObjectFault {
        return .failure(fault)
      }
    }
  }

  // MARK: Verifying

  /// Checks every byte of the object, without the disk.
  ///
  /// - Parameter pace: is told of each part's bytes, and may wait. With it, parts are read one at a time.
  package func verify(
    _ file: MergedFile, in folder: RemoteFolder, pace: (@Sendable (Int) async throws -> Void)? = nil
  ) async throws {
    var parts = FilePart.parts(of: try await directory(of: file, in: folder), partBytes: partBytes)
    while !parts.isEmpty {
      parts = try await parts.map(width: pace == nil ? Self.partWidth : 1) { part in
        try await pace?(part.range.count)
        return try await verify(part, of: file, in: folder)
      }.flatMap(\.self)
    }
  }

  /// Checks the directory, and the part around `position`. That is enough to tell that a known fault is still there.
  package func probe(_ file: MergedFile, in folder: RemoteFolder, at position: UInt64? = nil) async throws {
    var parts = FilePart.parts(of: try await directory(of: file, in: folder), partBytes: partBytes)
    while let position, let part = parts.first(where: { $0.covers(position) }) {
      parts = try await verify(part, of: file, in: folder)
    }
  }

  private func verify(_ part: FilePart, of file: MergedFile, in folder: RemoteFolder) async throws -> [FilePart] {
    let bytes = try await read(file, part.range, in: folder)
    do { return try part.verify(bytes) } catch { throw Self.fault(error, of: file, in: folder) }
  }

  // MARK: Downloading

  /// Puts the file on the disk, with every byte checked.
  ///
  /// - Parameter progress: told of the bytes so far.
  package func download(
    _ file: MergedFile, in folder: RemoteFolder, to merged: MergedFiles, blocking: Blocking = { try $0() },
    progress: (UInt64) -> Void
  ) async throws {
    let copy = try merged.beginCopy(of: file)
    var rest = Array(stride(from: 0, to: file.bytes, by: Int(partBytes)))[...]
    while let first = rest.first {
      try Task.checkCancellation()
      let positions = rest.prefix(Self.partWidth)
      let parts = try await positions.map(width: Self.partWidth) {
        try await read(file, $0..<min(file.bytes, $0 + partBytes), in: folder)
      }
      try await blocking { for (part, position) in zip(parts, positions) { try copy.write(part, at: position) } }
      progress(first)
      rest = rest.dropFirst(Self.partWidth)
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
    guard case .damaged(_, let position, let what) = error else { return error }
    return ObjectFault(key: folder.url(of: file), damage: "at byte \(position), \(what)", position: position.rawValue)
  }
}

extension RemoteFolder {
  func key(_ file: MergedFile) -> String { ArchiveFolder(name: name).key(file) }

  package func url(of file: MergedFile) -> String { "\(url)/\(key(file))" }
}
