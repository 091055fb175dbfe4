import LogFormat
import NIOCore
package import ReplicatedState

/// Repeats a past merge in a scratch log, to make one of its files again. Its methods block on the disk.
///
/// The scratch log is in a subdirectory of another log, and is emptied when this object is released.
package final class MergeReplay: Sendable {
  package static let directoryName = "rebuild"

  /// Takes the merge's entries and input files.
  package let scratch: Log
  private let wanted: MergedFile
  private let point: MergePoint

  /// - Parameter point: from ``MergePoint/restricted(to:)``.
  package init(_ point: MergePoint, making file: MergedFile, beside log: Log) throws(LogError) {
    try Self.removeLeftovers(beside: log)
    var configuration = log.configuration
    (configuration.reserveBytes, configuration.tailCacheBytes, configuration.zeroedAheadBytes) = (0, 0, 0)
    configuration.initialIncarnation = log.metadata.incarnation
    scratch = try Log(
      directory: log.directory.path(of: Self.directoryName), configuration: configuration,
      fileSystem: log.directory.fileSystem)
    (self.point, wanted) = (point, file)
  }

  deinit {
    try? scratch.close()
    try? Self.empty(scratch.directory)
  }

  /// A process that is killed during a replay leaves records behind, which erasure would not reach.
  package static func removeLeftovers(beside log: Log) throws(LogError) {
    guard try log.directory.names().contains(directoryName) else { return }
    try empty(Directory(existing: log.directory.path(of: directoryName), in: log.directory.fileSystem))
  }

  private static func empty(_ directory: Directory) throws(LogError) {
    for name in try directory.names() {
      if name == directoryName {
        try empty(Directory(existing: directory.path(of: name), in: directory.fileSystem))
      } else {
        try directory.remove(name)
      }
    }
  }

  /// Merges the entries and the input files that the scratch log has.
  ///
  /// - Returns: the file, which stays readable after this object is released; nil if the merge gives other bytes.
  package func run() throws -> (any File)? {
    try scratch.flush()
    var point = point
    point.job.files.removeAll { !scratch.directory.has($0.name) }
    var (merger, keys) = (
      Merger(point, files: point.job.files, stored: FileMap(), in: scratch, pace: { _ in }), KeyCache()
    )
    // The files of other retention classes are not made, so the number may differ.
    let made = try merger.run(keys: &keys).first { ($0.bytes, $0.checksum) == (wanted.bytes, wanted.checksum) }
    return try made.map { try scratch.merged.open($0) }
  }
}

extension MergePoint {
  /// The part of this merge that makes the files of one retention class. nil for compacted topics, whose merges also read files
  /// that are not among the inputs.
  package func restricted(to file: MergedFile) -> MergePoint? {
    guard file.retentionClass != .compacted else { return nil }
    var point = self
    point.partitions = partitions.filter { $0.value.retentionClass == file.retentionClass }
    point.job.compactions = [:]
    return point
  }

  /// Whether anything of this input gets into the result.
  package func keepsPart(of input: FileDirectory) -> Bool { input.runs.contains { keeps($0.run) } }

  func keeps(_ run: Run) -> Bool { partitions[run.partition].flatMap { run.suffix(from: $0.start) } != nil }
}
