import Archive
import ArgumentParser
import Basics
import CommitLog
import FoundationEssentials
import LogFormat
import ReplicatedState

/// Makes a data directory from an archive.
struct RestoreCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "restore", abstract: "Makes the data directory of a new cluster from an archive.",
    discussion: """
      Restore one directory, start logd on it, and let the other nodes join with empty ones. The new cluster has another \
      ID: it never speaks to the old one's nodes, and archives into a folder of its own. Topics and the offsets of groups \
      are as they were at that time, so later offsets are given out again. Open transactions are aborted. Retention and merges are on hold \
      for a day from the first start, or until 'logctl cluster resume'.

      With --topic, one topic is copied into a running cluster instead, with its offsets. That is refused \
      if the schema IDs in its records could mean other schemas there.

      A lost or damaged object is made again if the archive still has its entries. Otherwise the restore fails and names \
      the records that are missing; --skip-missing then restores all others.

      A restore waits up to an hour for a store that is out of reach. One that was interrupted begins anew when you \
      repeat the command. \(ArchiveOptions.access)

      Examples:
        logctl restore s3://backups/orders --data-dir /var/lib/proglog
        logctl restore s3://backups/orders --data-dir data --to 15m
        logctl restore s3://backups/orders --topic orders --to 15m --as orders.old
      """)

  /// An init container has no flags of its own, but it has the pod's variables.
  private static let skipMissingVariable = "PROGLOG_RESTORE_SKIP_MISSING"

  @OptionGroup var backup: BackupOptions

  @Option(help: ArgumentHelp("The directory to restore into; it must be empty or not exist.", valueName: "path"))
  var dataDir: String?

  @Option(
    help: ArgumentHelp(
      "For scripts that run before every start of every node: succeed without restoring, unless $LOGD_NODE_NAME is this name and the directory has no log.",
      valueName: "name"))
  var onlyOn: String?

  @Flag(help: "Copy the records that were only in object storage too.")
  var full = false

  @Flag(
    help:
      "Leave out the records of objects that are lost, and list their offsets. Default: $\(skipMissingVariable) is true."
  )
  var skipMissing = false

  @Option(help: ArgumentHelp("Bring only this topic into a running cluster.", valueName: "name"))
  var topic: String?

  @Option(
    name: .customLong("as"), help: ArgumentHelp("The name that it gets there.", valueName: "name"))
  var newName: String?

  @Flag(exclusivity: .exclusive)
  var schemas: TopicRestore.SchemaChoice?

  @OptionGroup(title: "With --topic") var connection: ConnectionOptions

  func validate() throws {
    guard self.topic != nil || self.dataDir != nil else {
      throw ValidationError("Missing expected argument '--data-dir <path>'")
    }
    guard self.topic == nil ? self.newName == nil && self.schemas == nil : self.dataDir == nil && self.onlyOn == nil
    else {
      throw ValidationError(
        "--topic and --as restore into a running cluster, and --data-dir into a directory: give one kind")
    }
  }

  func run() async throws {
    if let dataDir { return try await self.restore(into: dataDir) }
    guard let topic else { return }
    try await TopicRestore(
      backup: self.backup, connection: self.connection, topic: topic, newName: self.newName ?? topic,
      skipsMissing: self.skipsMissing, schemas: self.schemas
    ).run()
  }

  private var skipsMissing: Bool { self.skipMissing || Environment.process.value(Self.skipMissingVariable) == "true" }

  /// Before the start of a node, the environment is that node's.
  private static var isTiered: Bool {
    ["LOGD_LOCAL_BYTES", "PROGLOG_LOCAL_BYTES"].contains { Environment.process.value($0).map { $0 != "0" } ?? false }
  }

  private func restore(into dataDir: String) async throws {
    let marker = "\(dataDir)/\(Restore.markerName)"
    let names = ((try? SmallFile.names(in: dataDir)) ?? []).filter { $0 != "lost+found" }
    let isTaken = !names.isEmpty && !names.contains(Restore.markerName)
    if let onlyOn, isTaken || onlyOn != Environment.process.value("LOGD_NODE_NAME") {
      return try Terminal.say("nothing to restore here")
    }
    guard !isTaken else { throw ValidationError("--data-dir: \(dataDir) is not empty, and was left unchanged") }
    try await self.backup.withRestore { borrowing in
      var restore = borrowing
      restore.borrows = !self.full && (self.onlyOn == nil || Self.isTiered)
      restore.skipsMissing = self.skipsMissing
      try DiskFileSystem().makeDirectories(dataDir)
      let claim = try DiskFile(marker, .kept)
      defer { withExtendedLifetime(claim) {} }
      guard try claim.lock() else { throw ArchiveError("another restore into \(dataDir) is running") }
      try DiskFileSystem().syncDirectory(dataDir)
      for name in names where name != Restore.markerName {
        do { try FileManager.default.removeItem(atPath: "\(dataDir)/\(name)") } catch {
          throw ArchiveError(
            "\(dataDir)/\(name) is left from an interrupted restore and cannot be removed: empty the directory")
        }
      }
      let (log, id) = (try Log(directory: dataDir), UUID().uuidString.lowercased().filter { $0 != "-" })
      let (contents, outcome) = try await restore.run(showingProgressInto: log)
      if case let version = log.derivedState.clusterVersion, version > .newest {
        throw ArchiveError("the backup has cluster version \(version): restore it with the release that wrote it")
      }
      try restore.relocateStoredFiles(of: log)
      let borrowed = log.derivedState.manifest.stored.bytes
      try Restore.beginCluster(id, in: log)
      try log.close()
      let note = "\(dataDir)/\(RetentionNote.fileName)"
      try SmallFile.replace(note, with: RetentionNote.restored.encoded)
      DiskFileSystem().handOver(note)
      try SmallFile.remove(marker)
      for range in outcome.missing { try Terminal.say("missing: \(range)") }
      try Terminal.say("restored \(contents); 'logd --data-dir \(dataDir)' starts cluster \(id)")
      guard borrowed > 0 else { return }
      try Terminal.say(
        "\(ProduceProgress.size(Int(clamping: borrowed))) stay in the old cluster's folder: start logd with --archive-url, "
          + "and keep that folder until 'logctl log status' shows nothing borrowed")
    }
  }
}
