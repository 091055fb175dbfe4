import Archive
import ArgumentParser
import Basics
import CommitLog
import LogFormat
import NIOCore
import ReplicatedState

/// Reads all of a log and says what is wrong.
struct LogVerifyCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "verify",
    abstract: "Reads every byte of a log and checks it.",
    discussion: """
      Prints a line for each segment, and one for each finding with its file and position:
        note        fixed automatically when the log is next opened
        repairable  an index, checkpoint, copy or owner; 'logctl log repair' mends it
        DAMAGE      synced data is not what was written

      It changes nothing and takes no lock. What a running server is writing may look like an unfinished write.
      Exit code: 0 if there are no findings or only notes, 1 otherwise.

      Example:
        logctl log verify /var/lib/proglog

      Without a directory, every member of a running cluster reads its merged files and entries, and their checksums \
      are compared. A member that finds a merged file damaged fetches it again. The leader then reads all files in \
      object storage, which --disks-only leaves out.
        logctl log verify --addr node-1:8400
      """)

  @Argument(help: ArgumentHelp("The data directory of the server.", valueName: "directory"))
  var directory: String?

  @Flag(help: "In a running cluster, do not read the files in object storage.")
  var disksOnly = false

  @OptionGroup var connection: ConnectionOptions

  func run() async throws {
    if let directory { return try verify(directory) }
    try await connection.withServers {
      try await ClusterFiles($0, timeout: .seconds(connection.timeout)).verify(readsObjects: !disksOnly)
    }
  }

  func verify(_ directory: String) throws {
    var worst: LogFinding.Kind?
    try withLogErrors {
      var output = Output(isLive: true)
      // These come first, since they may keep this process from reading on.
      for finding in try FileOwnership(directory: directory).findings() {
        try output.write(line: "  \(finding.kind.label): \(finding)")
        worst = finding.kind
      }
      if SmallFile.exists("\(directory)/\(Restore.markerName)") {
        try output.write(line: "a restore into \(directory) has not finished: run 'logctl restore' again")
        worst = .damage
        return try output.flush()
      }
      try output.flush()
      let inspector = try LogInspector(directory: directory, fileSystem: LogCommand.fileSystem)
      try output.write(line: "log \(inspector.metadata.incarnation)")
      var batches = 0
      var last: LogEnd?
      var state: DerivedState?
      try inspector.verify { report in
        try output.write(line: Self.summary(of: report))
        for finding in report.findings {
          try output.write(line: "  \(finding.kind.label): \(finding)")
          if worst != .damage, finding.kind != .note { worst = finding.kind }
        }
        batches += report.batches
        last = report.end ?? last
        state = report.derived ?? state
      }
      if worst != .damage, let state, let last,
        let finding = try inspector.unfinishedRepair(of: CommittedState(state, end: last), term: LogRepairCommand.term)
      {
        try output.write(line: "  \(finding.kind.label): \(finding)")
        worst = .damage
      }
      if worst != .damage, let state, let last,
        let finding = try inspector.lostOldestSegments(
          of: CommittedState(state, end: last), term: LogRepairCommand.term)
      {
        try output.write(line: "  \(finding.kind.label): \(finding)")
        if finding.kind == .damage { worst = .damage }
      }
      let manifest = state?.manifest
      let evicted = Set(
        (manifest?.stored ?? FileMap()).keys.filter { !LogCommand.fileSystem.hasFile("\(directory)/\($0.name)") })
      if !evicted.isEmpty {
        try output.write(
          line: "\(evicted.count) merged files are in object storage only; 'logctl backup verify' reads them")
      }
      let findings = (try? SmallFile.read("\(directory)/\(ObjectFindings.fileName)")).flatMap {
        ObjectFindings(decoding: ByteBuffer(bytes: $0))
      }
      for file in manifest?.files ?? [] {
        guard let fault = findings?.faults[file] else { continue }
        try output.write(line: "  \(LogFinding.Kind.damage.label): when the server last looked, \(fault)")
        worst = .damage
      }
      for file in manifest?.files ?? [] where !evicted.contains(file) {
        try output.write(line: "\(directory)/\(file.name): \(file.bytes) bytes")
        guard let finding = try inspector.verify(file) else { continue }
        try output.write(line: "  \(finding.kind.label): \(finding)")
        worst = .damage
      }
      let end = last.map { "ends at offset \($0.nextOffset), index \($0.nextIndex), term \($0.lastTerm)" }
      try output.write(line: "\(batches) batches; the log \(end ?? "has no readable segment")")
      if worst != nil { try output.write(line: "Stop the server, and run 'logctl log repair \(directory)'.") }
      try output.flush()
    }
    if worst != nil { throw ExitCode(FailureCode.other.rawValue) }
  }

  private static func summary(of report: SegmentReport) -> String {
    guard let base = report.base, let end = report.end else { return "\(report.file): unreadable" }
    return """
      \(report.file): offsets \(base.nextOffset) up to \(end.nextOffset), indexes \(base.nextIndex) up to \
      \(end.nextIndex), \(report.batches) batches, \(report.bytes) bytes
      """
  }
}

extension Output {
  mutating func write(line: String) throws {
    try write(Array("\(line)\n".utf8))
  }
}
