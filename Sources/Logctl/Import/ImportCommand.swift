import ArgumentParser
import ProgLogClient

/// Appends the records of a proglog.
struct ImportCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "import",
    abstract: "Appends the records stored by travisjeffery/proglog.",
    discussion: """
      DIRECTORY is the data directory of one node, which contains log and raft. Stop proglog first, because it keeps \
      its newest records in memory. Its committed records are appended in order; in an empty log, they keep their \
      offsets. A truncated record at the end of a file is left out and reported.

      If the import is interrupted, run the same command again: the records are numbered, and it continues after those \
      already in the log. proglog appends its records again at each start; these duplicates are imported too.

      Examples:
        logctl import /var/lib/old-proglog --dry-run
        logctl import /var/lib/old-proglog --addr log-0.example.com:8400
      """)

  @Argument(help: ArgumentHelp("proglog's data directory.", valueName: "directory"))
  var directory: String

  @Flag(help: "Only count the records; contacts no server.")
  var dryRun = false

  @OptionGroup var connection: ConnectionOptions

  func run() async throws {
    try await Failure.ending {
      let source = try ProglogDirectory(path: self.directory)
      var found = ImportSummary()
      for remainder in try await source.read({ for record in $0 { found.add(record) } }) {
        Terminal.complain("\(remainder)")
      }
      if found.missing > 0 {
        Terminal.complain("\(found.missing) offsets have no record: proglog was killed before it wrote them")
      }
      guard !self.dryRun, found.records > 0 else {
        return try Terminal.say("\(self.directory): \(found.description)")
      }
      let summary = found
      try await self.connection.withClient { client in
        let producer = ResumableProducer(client: client, id: summary.producer)
        var run = ImportRun(producer: producer, total: summary.records)
        try Terminal.say(try await run.append(source, largest: summary.largest))
      }
    }
  }
}
