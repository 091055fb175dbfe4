import Basics
package import CommitLog
import LogFormat
import NIOCore
import NIOPosix
package import ReplicatedState
import Synchronization

/// Making the archive's `files/` the home of files that are to leave the disks.
extension Archiver {
  /// The folder that this log is archived in, as a manifest names it.
  package func remoteFolder(at url: String) -> RemoteFolder { RemoteFolder(url: url, name: folder.name) }

  /// Puts files into the folder from the disk, or from the folder that they are borrowed from, and reads them back: the directory of
  /// a file that stays on the disks for now, and all of a borrowed one, whose lender may go.
  ///
  /// - Returns: those that are there now, and why others are not. One bad file holds up no other.
  package func store(
    _ files: [MergedFile], in target: RemoteFolder
  ) async throws -> (stored: [MergedFile], failures: [(file: MergedFile, error: any Error)]) {
    let results: [Result<Bool, any Error>] = try await files.map(width: limits.width) { file in
      do { return .success(try await self.store(file, in: target)) } catch {
        try Task.checkCancellation()
        return .failure(error)
      }
    }
    var (stored, failures) = ([MergedFile](), [(file: MergedFile, error: any Error)]())
    for (file, result) in zip(files, results) {
      do { if try result.get() { stored.append(file) } } catch { failures.append((file, error)) }
    }
    return (stored, failures)
  }

  /// - Returns: false if a merge has replaced the file.
  private func store(_ file: MergedFile, in target: RemoteFolder) async throws -> Bool {
    let folder = ArchiveFolder(name: target.name)
    let lender = log.merged.folder(of: file).flatMap { $0 == target ? nil : $0 }
    if has(file, in: folder), lender == nil {
      do {
        try await RemoteFiles(store).probe(file, in: target)
        return true
      } catch is ObjectFault {
        // Forgetting the object would not do: the next listing finds it again.
        guard let opened = try await open(file) else { return false }
        try await put(file, opened, to: folder)
      }
    } else if !has(file, in: folder) {
      if let opened = try await open(file) {
        try await putOnce(file, opened, to: folder)
      } else if let lender {
        let source = try store.store(at: lender.url)
        try await store.copy(lender.key(file), from: source, to: folder.key(file), bytes: file.bytes)
        update(folder) { $0.index.setFile(file.name, bytes: file.bytes) }
      } else {
        return false
      }
    }
    do {
      let remote = RemoteFiles(store)
      if lender == nil { try await remote.probe(file, in: target) } else { try await remote.verify(file, in: target) }
    } catch let fault as ObjectFault {
      update(folder) { $0.index.setFile(file.name, bytes: nil) }
      throw fault
    }
    return true
  }

  /// Lets a restore read the directories of many stored files with one request.
  func uploadRunIndexes(of manifest: Manifest, to folder: ArchiveFolder) async throws {
    let listing = try await store.list(folder.key(RunIndexObjects.prefix))
    var rest = RunIndexObjects(in: folder, listing: listing, stored: manifest.stored.keys).filesToUpload
    // A local index may have been replaced just now, or be damaged. The next base goes on from there.
    while let (bytes, count) = try await threads.run({ [log, rest] in try? log.merged.exportIndex(of: rest) }) {
      let object = RunIndexObjects.Object(
        points: rest[rest.startIndex].point...rest[rest.startIndex + count - 1].point, fileCount: count,
        checksum: CRC32C.checksum(of: bytes), bytes: UInt64(bytes.readableBytes))
      try await store.put(folder.key(object.name), bytes)
      rest = rest.dropFirst(count)
    }
  }

  // MARK: Repairing

  /// The stored files that the last listing of the folder did not have. It may have been late.
  package func unlistedFiles(of manifest: Manifest, in target: RemoteFolder) -> [MergedFile] {
    // Set first, so that a listing in between is looked at by the next call.
    guard !state.withLock({ exchange(&$0.listsStoredFiles, with: true) }) else { return [] }
    let listed = index.files
    let unlisted = manifest.files.filter { manifest.stored[$0] == target && listed[$0.name] != $0.bytes }
    if !unlisted.isEmpty { state.withLock { $0.listsStoredFiles = false } }
    return unlisted
  }

  /// The file's object has just been read in that folder.
  package func found(_ file: MergedFile, in target: RemoteFolder) {
    update(ArchiveFolder(name: target.name)) { $0.index.setFile(file.name, bytes: file.bytes) }
  }

  /// Uploads the file over whatever the folder has under its name.
  package func replace(_ file: MergedFile, by content: any File, in target: RemoteFolder) async throws {
    try await put(file, content, to: ArchiveFolder(name: target.name))
  }

  /// Makes a file again from the entries in the folder that the manifest names for it.
  package func rebuild(_ file: MergedFile, from source: RemoteFolder, at url: String) async throws -> any File {
    let other = try store.store(at: source.url)
    let index =
      source == remoteFolder(at: url)
      ? index : ArchiveIndex(cluster: source.name, listing: try await other.list(source.name + "/"))
    return try await Rebuild(index, in: other, at: source.url, threads: threads).make(file, beside: log)
  }
}
