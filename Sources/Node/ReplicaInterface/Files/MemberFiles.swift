package import CommitLog
package import LogFormat
package import NIOCore
package import ReplicatedState

/// The files of other members, as a node reaches them. An address is host:port of the member's RPC port.
package protocol MemberFiles: Sendable {
  func report(from address: String, timeout: Duration) async throws -> MemberReport

  /// Hands `write` the parts of a file in order, each with its position, until the member has no more or the file is complete.
  ///
  /// - Parameter timeout: of one part.
  func read(
    _ file: MemberFile, from address: String, timeout: Duration,
    write: @escaping @Sendable (ByteBuffer, UInt64) async throws -> Void) async throws

  func read(_ request: LogPart.Request, from address: String, timeout: Duration) async throws -> LogPart

  func exchange(
    _ note: RetentionNote, of cluster: String, with address: String, timeout: Duration
  ) async throws -> NoteReceipt
}

/// A file that one member requests from another.
package enum MemberFile: Sendable {
  case merged(MergedFile)
  /// The index that has the directory of a stored file, and of others.
  case index(of: MergedFile)
  /// The objects that the member has found faulty.
  case findings

  package static let indexSuffix = ".index"
  /// A member gives no more in one part.
  package static let partBytes = 1 << 20

  package var name: String {
    switch self {
    case .merged(let file): file.name
    case .index(let file): file.name + Self.indexSuffix
    case .findings: "findings"
    }
  }

  package var maximumBytes: UInt64 {
    switch self {
    case .merged(let file): file.bytes
    case .index: UInt64(MergedFiles.maximumIndexBytes)
    case .findings: UInt64(Self.partBytes)
    }
  }
}

/// A member's report on its files and its disk.
package struct MemberReport: Sendable {
  /// In hexadecimal. Another incarnation of a node may answer at a member's address.
  package var incarnation: String
  /// The time that the member's retention goes by.
  package var time: Timestamp
  /// Its wall clock, with any leap that `time` leaves out. This and `deletion` are nil in the leader's own report.
  package var clock: Timestamp?
  package var deletion: DeletionSettings?
  /// It is nil without a limit, and in the leader's own report.
  package var memoryLimitBytes: Int?
  package var freeBytes: UInt64
  package var diskBytes: UInt64
  package var files = FileReport()
  /// The number of merged files on its disk.
  package var fileCount = 0
  package var fileBytes: UInt64 = 0
  /// Empty unless they were asked for. A leader adds each stored file with ``MergedFile/objectSuffix``.
  package var fileNames: [String] = []
  package var lackingFileCount = 0
  package var segmentCount = 0
  package var damagedSegmentCount = 0
  /// The entries of its oldest segment; nil: the report does not say.
  package var firstSegment: Range<LogIndex>?
  /// The first offset of the topic `log` in that segment.
  package var firstOffset = Offset(0)
  /// Whether no other topic was created before that segment.
  package var precedesTopics = false
  /// A committed entry has deleted the records of `log` before this offset.
  package var committedStart = Offset(0)
  /// A human-readable description of its current work.
  package var activity = ""

  package var front: LogFront? {
    firstSegment.map { LogFront(index: $0.lowerBound, offset: firstOffset, precedesTopics: precedesTopics) }
  }

  package init(incarnation: String, time: Timestamp, freeBytes: UInt64, diskBytes: UInt64) {
    (self.incarnation, self.time, self.freeBytes, self.diskBytes) = (incarnation, time, freeBytes, diskBytes)
  }
}

/// A member's answer to the leader's ``RetentionNote``.
package struct NoteReceipt: Sendable {
  /// In hexadecimal.
  package var incarnation: String
  /// The member's note, merged with the leader's.
  package var note: RetentionNote
  package var isStored: Bool

  package init(incarnation: String, note: RetentionNote, isStored: Bool) {
    self.incarnation = incarnation
    self.note = note
    self.isStored = isStored
  }
}
