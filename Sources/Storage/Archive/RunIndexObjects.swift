import CommitLog
import LogFormat
import ReplicatedState

/// The indexes of stored files in a folder's `runs/`, by their names. A value without I/O.
///
/// They save a restore one request for each stored file. It can do without any of them, so they need no checks and no repair.
struct RunIndexObjects {
  /// Has the directories of the files that these merges made, as far as they were stored when it was written.
  struct Object: Equatable, Sendable {
    var points: ClosedRange<LogIndex>
    var fileCount: Int
    /// The checksum of the object's content. Two leaders may put different files into the same range, and a name never
    /// gets another content.
    var checksum: UInt32
    var bytes: UInt64

    var name: String {
      RunIndexObjects.prefix + ArchiveIndex.padded(["\(points.lowerBound)", "\(points.upperBound)"])
        + "-\(fileCount)-\(checksum)"
    }
  }

  static let prefix = "runs/"
  /// The last object is written again with the files that follow it, unless it has this size: half of a full index.
  private static let sealedBytes: UInt64 = 5 << 20
  /// With less than one file in this many left, an object takes longer to read than the directories of those files.
  private static let leastLiveShare = 4

  /// In the order of their points.
  private(set) var useful: [Object] = []
  /// Those that lie within another, or whose files have mostly gone.
  private(set) var obsolete: [Object] = []
  private let files: [MergedFile]

  /// - Parameter stored: the files whose directories are wanted.
  init(in folder: ArchiveFolder, listing: [String: UInt64], stored: some Sequence<MergedFile>) {
    files = stored.inMergeOrder
    let objects = listing.compactMap { Object(key: $0, bytes: $1, in: folder) }.sorted {
      ($0.points.lowerBound, $1.points.upperBound, $1.fileCount, $0.checksum) < (
        $1.points.lowerBound, $0.points.upperBound, $0.fileCount, $1.checksum
      )
    }
    for object in objects {
      let live =
        files.sortedIndex { $0.point <= object.points.upperBound }
        - files.sortedIndex { $0.point < object.points.lowerBound }
      let isCovered = useful.last.map { $0.points.upperBound >= object.points.upperBound } ?? false
      if isCovered || live * Self.leastLiveShare < object.fileCount {
        obsolete.append(object)
      } else {
        useful.append(object)
      }
    }
  }

  /// The files for the next objects, in order. Empty if there are none behind the last object.
  var filesToUpload: ArraySlice<MergedFile> {
    guard let last = useful.last else { return files[...] }
    let newer = files.drop { $0.point <= last.points.upperBound }
    let isSealed = last.fileCount >= MergedFiles.filesInIndex || last.bytes >= Self.sealedBytes
    return isSealed || newer.isEmpty ? newer : files.drop { $0.point < last.points.lowerBound }
  }
}

extension RunIndexObjects.Object {
  /// nil for a key of any other form.
  fileprivate init?(key: String, bytes: UInt64, in folder: ArchiveFolder) {
    let prefix = folder.key(RunIndexObjects.prefix)
    guard key.hasPrefix(prefix) else { return nil }
    let numbers = key.dropFirst(prefix.count).split(separator: "-").compactMap { UInt64($0) }
    guard numbers.count == 4, numbers[0] <= numbers[1], (1...UInt64(MergedFiles.filesInIndex)).contains(numbers[2]),
      let checksum = UInt32(exactly: numbers[3])
    else { return nil }
    self.init(
      points: LogIndex(numbers[0])...LogIndex(numbers[1]), fileCount: Int(numbers[2]), checksum: checksum, bytes: bytes)
    guard folder.key(name) == key else { return nil }
  }
}
