import LogFormat
import ReplicatedState

/// Finds and mends the files of a log that the owner of its directory cannot use, as after a tool has run as root.
package struct FileOwnership {
  /// The files whose names do not begin with a number. Anything else in the directory is not the server's.
  private static let fixedNames: Set = [
    LogMetadata.name, VoteFile.name, EndMark.name, DirectoryLock.name, CutIntent.name, ResetIntent.name,
    LogState.reserveName, MergeReserve.name, RetentionNote.fileName, "repaired-header", "gossip-peers",
    "committed-schemas", "faulty-objects", "scrubbed-object", "archive-recovery",
  ]
  private static let suffixes = [
    Store.suffix, Index.suffix, PartitionIndex.suffix, TimeIndex.suffix, StateFile.suffix, HeadCopy.suffix,
    RepairedStore.suffix, RunIndex.suffix, MergedFile.suffix,
  ]

  private let directory: Directory
  private let owner: DirectoryOwner?

  package init(directory path: String) {
    directory = Directory(existing: path, in: DiskFileSystem())
    owner = DirectoryOwner(of: path)
  }

  static func isOfServer(_ name: String) -> Bool {
    name.first?.isNumber == true && suffixes.contains(where: name.hasSuffix) || fixedNames.contains(name)
  }

  /// Root has made the log, so the server may run as root in another user's directory.
  private var isRoots: Bool {
    [LogMetadata.name, DirectoryLock.name].allSatisfy { DirectoryOwner.isRoots(directory.path(of: $0)) }
  }

  package func findings() throws(LogError) -> [LogFinding] { isRoots ? [] : try unusableFiles() }

  private func unusableFiles() throws(LogError) -> [LogFinding] {
    guard let owner, directory.has(LogMetadata.name) || directory.has(VoteFile.name) else { return [] }
    return try directory.names().filter { name in
      Self.isOfServer(name) && !owner.canUse(directory.path(of: name), writes: !name.hasSuffix(MergedFile.suffix))
    }.map {
      LogFinding(
        kind: .repairable, file: directory.path(of: $0), position: FilePosition(0),
        what: "the directory's owner, \(owner.description), cannot read or write it")
    }
  }

  /// Changes owners and modes, and no contents.
  func mend() throws(LogError) -> [LogFinding] {
    let isOptional = isRoots
    var mended: [LogFinding] = []
    for finding in try unusableFiles() {
      do throws(LogError) {
        try owner?.reclaim(finding.file)
        mended.append(finding)
      } catch {
        // In a container, root may lack the right to give files away.
        guard isOptional else { throw error }
      }
    }
    return mended
  }
}
