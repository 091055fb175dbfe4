import ReplicatedState

extension LogSurvey {
  /// A row of a ``RunDirectory``, with its ``RunLocations`` for readers, for a merge and for the planner.
  private static let runBytes = 64
  /// Both the planner and the disk's usage have a survey, and each has its own shares.
  private static let shareBytes = 2 * MemoryLayout<Share>.stride
  /// A file's part of the manifest, the indexes and the archive's listing.
  private static let fileBytes = 2 << 10
  /// An eighth of the memory counts as much.
  private static let muchShare = 8

  /// An estimate of the memory that a leader needs to know where all records are.
  package var memoryBytes: Int {
    let runs = files.reduce(0) { $0 + $1.directory.count } + spans.values.reduce(0) { $0 + $1.count }
    return runs * Self.runBytes + bytesOfShares + state.manifest.files.count * Self.fileBytes
  }

  /// Whether sorting segments could save much memory: it makes one run of a partition's shares.
  var hasManyShares: Bool { bytesOfShares * Self.muchShare >= memoryBytes }

  private var bytesOfShares: Int { segments.reduce(0) { $0 + $1.shares.count } * Self.shareBytes }
}
