import Basics
package import CommitLog
import LogFormat
package import NIOPosix
package import ReplicatedState

/// Makes a merged file again from an archive's entries, by repeating the merge that made it.
///
/// That works for as long as the archive has a base from before that merge, and the entries since. It only reads the archive.
package struct Rebuild: Sendable {
  /// Pieces that are fetched at a time: 32 MiB.
  private static let width = 4
  /// A lost input is rebuilt too, down to this many merges. Each level holds the disk space of one merge.
  private static let maximumDepth = 4

  private let index: ArchiveIndex
  private let store: any ObjectStore
  private let folder: RemoteFolder
  private let threads: NIOThreadPool?

  /// - Parameter threads: for what blocks on the disk; nil: the caller may block.
  package init(_ index: ArchiveIndex, in store: any ObjectStore, at url: String, threads: NIOThreadPool?) {
    (self.index, self.store, self.threads) = (index, store, threads)
    folder = RemoteFolder(url: url, name: index.cluster)
  }

  /// Needs disk space for twice the file in the log's directory.
  ///
  /// - Returns: the file, which has no name on the disk. Its directory has the checksum that the manifest has.
  package func make(_ file: MergedFile, beside log: Log) async throws -> any File {
    try await make(file, beside: log, depth: 1)
  }

  private func make(_ file: MergedFile, beside log: Log, depth: Int) async throws -> any File {
    let merge = file.point
    guard
      let base = index.bases.last(where: {
        $0.generation < merge && $0.entries.lowerBound <= merge
          && index.gap(from: $0.entries.lowerBound).lowerBound > merge
      })
    else { throw ArchiveError("the archive does not have its entries any more") }
    let contents = try await BaseContents(base, from: index.folder, in: store)
    var state = contents.state
    try await forEachPiece(after: base, before: merge.advanced(by: 1)) { for entry in $0 { state.apply(entry) } }
    guard let point = state.manifest.pending?.restricted(to: file), point.index == merge,
      point.job.entries.lowerBound >= base.entries.lowerBound
    else { throw ArchiveError("its merge cannot be repeated from the archive's entries") }

    let replay = try await threads.run { try MergeReplay(point, making: file, beside: log) }
    try await append(point.job.entries, to: replay.scratch, after: base, contents)
    let lost = try await downloadInputs(of: point, by: state.manifest, to: replay.scratch)
    // A lost input often has no live records, so the first attempt goes without.
    if let made = try await threads.run({ try replay.run() }) { return made }
    if !lost.isEmpty, depth < Self.maximumDepth {
      for input in lost {
        // An outage must not make the file count as lost.
        do {
          let made = try await make(input, beside: replay.scratch, depth: depth + 1)
          try await threads.run { try replay.scratch.merged.copy(input, from: made) }
        } catch let error where error is ArchiveError || error is ObjectFault { continue }
      }
      try Task.checkCancellation()
      if let made = try await threads.run({ try replay.run() }) { return made }
    }
    throw ArchiveError(
      lost.first.map { "its merge needs \($0.name), which is lost too" } ?? "its merge gives other bytes")
  }

  /// Gives the scratch log these entries, and the state before them.
  private func append(
    _ wanted: Range<LogIndex>, to scratch: Log, after base: ArchiveIndex.Base, _ contents: BaseContents
  ) async throws {
    guard !wanted.isEmpty else { return }
    var (start, state) = (contents.start, contents.state)
    try await forEachPiece(after: base, before: wanted.upperBound) { entries in
      for entry in entries where entry.index < wanted.lowerBound {
        state.apply(entry)
        start = start.after(entry)
      }
      let needed = entries.filter { $0.index >= wanted.lowerBound }
      guard let first = needed.first else { return }
      try await threads.run { [start, state] in
        if first.index == wanted.lowerBound { try scratch.reset(to: start, state: state) }
        try scratch.append(needed)
        try scratch.flush()
      }
    }
  }

  /// - Returns: the inputs that the archive does not have.
  private func downloadInputs(of point: MergePoint, by manifest: Manifest, to scratch: Log) async throws -> [MergedFile]
  {
    let remote = RemoteFiles(store)
    var lost: [MergedFile] = []
    for input in point.job.files {
      let source = index.files[input.name] == input.bytes ? folder : manifest.stored[input] ?? folder
      do {
        guard point.keepsPart(of: try await remote.directory(of: input, in: source)) else { continue }
        try await remote.download(
          input, in: source, to: scratch.merged, blocking: { [threads] in try await threads.run($0) },
          progress: { _ in })
      } catch is ObjectFault { lost.append(input) }
    }
    return lost
  }

  /// Hands `body` the entries from the base's start up to `end`, in order.
  private func forEachPiece(
    after base: ArchiveIndex.Base, before end: LogIndex, _ body: ([RecordBatch]) async throws -> Void
  ) async throws {
    var chain = PieceChain(ArchiveIndex.Backup(base: base, pieces: index.pieces, until: base.time, end: end), to: nil)
    var rest = chain.route(through: index.pieces)[...]
    while !rest.isEmpty {
      let window = rest.prefix(Self.width)
      let pieces = try await window.map(width: Self.width) { try await $0.read(from: index.folder, in: store) }
      for (piece, entries) in zip(window, pieces) { try await body(chain.accept(entries, of: index.key(piece.name))) }
      rest = rest.dropFirst(Self.width)
    }
    guard chain.isComplete else { throw ArchiveError("no object of the archive has entry \(chain.next)") }
  }
}
