import Archive
import CommitLog
import ProgLogAPI
import ProgLogClient

/// What one member has on its disk, as it is printed.
struct MemberFilesView: Encodable {
  struct Disk: Encodable {
    let segments: UInt64
    let files: UInt64
    let mergedBytes: UInt64
    let lackingFiles: UInt64
    let freeBytes: UInt64
    let doing: String?

    private enum CodingKeys: String, CodingKey {
      case segments, files, doing
      case mergedBytes = "merged_bytes"
      case lackingFiles = "lacking_files"
      case freeBytes = "free_bytes"
    }
  }

  let name: String
  /// Why the member gave no answer. It then has nothing else.
  var error: String?
  var disk: Disk?
  var mergeProblem: String?
  var damage: String?
  /// RFC 3339.
  var archiveReaches: String?
  var archiveProblem: String?

  private enum CodingKeys: String, CodingKey {
    case name, error, disk, damage
    case mergeProblem = "merge_problem"
    case archiveReaches = "archive_reaches"
    case archiveProblem = "archive_problem"
  }

  static func table(_ members: [Self]) -> String {
    let rows = members.compactMap { member in
      member.disk.map { disk in
        [
          member.name, "\(disk.segments)", "\(disk.files)", ProduceProgress.size(Int(clamping: disk.mergedBytes)),
          "\(disk.lackingFiles)", ProduceProgress.size(Int(clamping: disk.freeBytes)), disk.doing ?? "-",
        ]
      }
    }
    return TextTable.text([["NAME", "SEGMENTS", "FILES", "MERGED", "LACKING", "FREE", "DOING"]] + rows)
      + members.flatMap(\.notes).map { "\($0)\n" }.joined()
  }

  private var notes: [String] {
    let notes = [
      ("\(self.name) does not answer: ", self.error),
      ("\(self.name) could not carry out its last merge: ", self.mergeProblem), ("\(self.name): ", self.damage),
      ("the archive reaches ", self.archiveReaches), ("the backup has a problem: ", self.archiveProblem),
    ]
    return notes.compactMap { introduction, text in text.map { introduction + $0 } }
  }
}

extension MemberFilesView {
  init(name: String, _ files: Proglog_Admin_V1_GetFilesResponse, _ report: NodeReport) {
    self.init(name: name)
    self.disk = Disk(
      segments: UInt64(files.segments), files: UInt64(files.files), mergedBytes: files.fileBytes,
      lackingFiles: UInt64(files.lackingFiles), freeBytes: files.freeBytes,
      doing: files.activity.isEmpty ? nil : files.activity)
    if !files.failure.isEmpty { self.mergeProblem = files.failure }
    if files.damagedSegments > 0 { self.damage = report.problem ?? "it has a damaged segment" }
    self.archiveReaches = report.restorableUntil.map { Timestamp(milliseconds: $0 &* 1000).rfc3339 }
    self.archiveProblem = report.archiveProblem
  }
}
