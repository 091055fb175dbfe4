import Archive
import CommitLog
import LogFormat
import ProgLogAPI
import ProgLogClient
import ReplicatedState

/// The files on one member's disk, as they are printed.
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

  /// The merged files in object storage.
  struct Remote: Encodable {
    let files: UInt64
    let bytes: UInt64
    let borrowedBytes: UInt64

    private enum CodingKeys: String, CodingKey {
      case files, bytes
      case borrowedBytes = "borrowed_bytes"
    }

    var text: String {
      let borrowed = ProduceProgress.size(Int(clamping: self.borrowedBytes))
      return "\(ProduceProgress.size(Int(clamping: self.bytes))) in \(self.files) merged files"
        + (self.borrowedBytes == 0 ? "" : "; \(borrowed) are borrowed from another cluster's folder, and being copied")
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
  var remote: Remote?
  var remoteProblem: String?

  private enum CodingKeys: String, CodingKey {
    case name, error, disk, damage, remote
    case remoteProblem = "remote_problem"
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
    // Only the leader knows at once that the cluster has gone on in another folder.
    let remote = members.compactMap(\.remote).max { $0.borrowedBytes < $1.borrowedBytes }
    return TextTable.text([["NAME", "SEGMENTS", "FILES", "MERGED", "LACKING", "FREE", "DOING"]] + rows)
      + (remote.map { "object storage has \($0.text)\n" } ?? "")
      + members.flatMap(\.notes).map { "\($0)\n" }.joined()
  }

  private var notes: [String] {
    let notes = [
      ("\(self.name) does not answer: ", self.error),
      ("\(self.name) could not carry out its last merge: ", self.mergeProblem), ("\(self.name): ", self.damage),
      ("the archive reaches ", self.archiveReaches), ("the backup has a problem: ", self.archiveProblem),
      ("\(self.name): ", self.remoteProblem),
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
    // A member that has copied the result of a merge has got over its failure.
    if !files.failure.isEmpty, files.completeAt < files.point { self.mergeProblem = files.failure }
    if files.damagedSegments > 0 { self.damage = report.problem ?? "it has a damaged segment" }
    self.archiveReaches = report.restorableUntil.map { Timestamp(milliseconds: $0 &* 1000).rfc3339 }
    self.remote = report.remote.map {
      Remote(files: UInt64($0.files), bytes: $0.bytes, borrowedBytes: $0.borrowedBytes)
    }
    self.remoteProblem = report.remote?.problem.nonEmpty
    self.archiveProblem = report.archiveProblem
  }
}
