import Archive
import ArgumentParser
import Basics
import CommitLog
import FoundationEssentials

/// Commands on an archive, without a server.
struct BackupCommand: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "backup", abstract: "Shows and tests what an archive can restore.",
    discussion: """
      Servers with --archive-url copy their log to object storage all the time. \(ArchiveOptions.access)

      Examples:
        logctl backup list s3://backups/orders
        logctl backup verify s3://backups/orders
      """, subcommands: [BackupListCommand.self, BackupVerifyCommand.self])
}

struct BackupListCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "list", abstract: "Lists the periods in which every second can be restored.",
    discussion: """
      A cluster has several periods if its archive was out of reach for longer than it kept its segments.

      Example:
        logctl backup list s3://backups/orders
      """)

  @OptionGroup var archive: ArchiveOptions

  func run() async throws {
    try await self.archive.withClusters { clusters, _ in
      let rows = clusters.flatMap { index in
        index.periods.map {
          [index.cluster, $0.seconds.first, $0.seconds.last, ProduceProgress.size(Int(clamping: index.bytes))]
        }
      }
      try Console.say(String(TextTable.text([["CLUSTER", "FROM", "TO", "STORED"]] + rows).dropLast()))
    }
  }
}

struct BackupVerifyCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "verify", abstract: "Restores a backup into a temporary directory, checks it, and removes it.",
    discussion: """
      Only a restore shows that a backup works. It needs as much room in $TMPDIR as a server does.

      Examples:
        logctl backup verify s3://backups/orders
        logctl backup verify s3://backups/orders --to 2d
      """)

  @OptionGroup var backup: BackupOptions

  func run() async throws {
    let directory = "\(Environment.process.value("TMPDIR") ?? "/var/tmp")/proglog-verify-\(UUID())"
    defer { try? FileManager.default.removeItem(atPath: directory) }
    try await self.backup.withRestore { restore in
      try SmallFile.makeDirectory(directory)
      try Console.say("the backup is sound: \(try await restore.run(showingProgressInto: Log(directory: directory)))")
    }
  }
}

/// Where an archive is.
struct ArchiveOptions: ParsableArguments {
  static let access =
    "The service and the credentials are found as by AWS's own tools: AWS_ENDPOINT_URL, AWS_REGION, AWS_ACCESS_KEY_ID and "
    + "AWS_SECRET_ACCESS_KEY, a web identity, or ~/.aws/credentials."

  @Argument(help: ArgumentHelp("The archive: s3://BUCKET/FOLDER.", valueName: "url"))
  var url: String

  @Option(help: ArgumentHelp("Only the cluster with this ID, if several share the archive.", valueName: "id"))
  var cluster: String?

  /// There is at least one.
  func withClusters(_ body: ([ArchiveIndex], S3Store) async throws -> Void) async throws {
    let environment: S3Location.Environment = { Environment.process.value($0) }
    try await Failure.ending {
      try await S3Store.with(S3Location(self.url, environment), environment: environment) { store in
        let clusters = ArchiveIndex.all(in: try await store.list(self.cluster.map { $0 + "/" } ?? ""))
        guard !clusters.isEmpty else {
          throw ArchiveError(
            "\(self.url) has no backup\(self.cluster.map { " of cluster \($0)" } ?? ""): give the URL that the servers have"
          )
        }
        try await body(clusters, store)
      }
    }
  }
}

/// One moment of one cluster in an archive.
struct BackupOptions: ParsableArguments {
  @OptionGroup var archive: ArchiveOptions

  @Option(
    help: ArgumentHelp(
      "Leave out what was appended after this: \(PointInTime.forms). Default: nothing.", valueName: "time"),
    transform: { try PointInTime(argument: $0) })
  var to: PointInTime?

  func withRestore(_ body: (Restore) async throws -> Void) async throws {
    try await self.archive.withClusters { clusters, store in
      guard clusters.count == 1 else {
        throw ArchiveError(
          "\(self.archive.url) has several clusters: choose one of \(clusters.map(\.cluster).joined(separator: ", "))")
      }
      try await body(
        Restore(
          clusters[0], in: store,
          to: self.to.map { Timestamp(microseconds: Int64($0.date.timeIntervalSince1970 * 1e6)) }))
    }
  }
}

extension Restore {
  private static let progressInterval = Duration.seconds(5)

  /// - Returns: what the log has, for people.
  func run(showingProgressInto log: Log) async throws -> String {
    var shown = ContinuousClock.now
    try await self.run(into: log) { done, all in
      guard .now - shown > Self.progressInterval else { return }
      shown = .now
      Console.complain(
        "restored \(ProduceProgress.size(Int(clamping: done))) of \(ProduceProgress.size(Int(clamping: all)))")
    }
    let topics = log.derivedState.topics.topicsByName.count
    return "log and \(topics) other \(topics == 1 ? "topic" : "topics") as of \(self.until.rfc3339)"
  }
}
