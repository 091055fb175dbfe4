import ArgumentParser
import CommitLog
import LogFormat

/// Prints the batches of a log, or their records.
struct LogDumpCommand: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "dump",
    abstract: "Prints the contents of a log's files.",
    discussion: """
      Prints one line per batch: where it is, its index, term and offset, and what it contains. With --records, also \
      one line per record: its value as text, or in base64 if it is not text; and one per change of a queue. It \
      changes nothing and takes no lock. It reads the segments, and not the merged files that have older records.

      Examples:
        logctl log dump /var/lib/proglog
        logctl log dump /var/lib/proglog --from 100 --limit 5 --records
        logctl log dump /var/lib/proglog --format json | jq .codec
      """)

  @Argument(help: ArgumentHelp("The data directory of the server.", valueName: "directory"))
  var directory: String

  @Option(help: ArgumentHelp("Start with the batch that contains this offset.", valueName: "offset"))
  var from: UInt64 = 0

  @Option(name: [.customShort("n"), .long], help: ArgumentHelp("Stop after this many batches.", valueName: "count"))
  var limit: Int?

  @Flag(help: "Print the records too.")
  var records = false

  enum Format: String, CaseIterable, ExpressibleByArgument {
    case text
    case json
  }

  @Option(help: "text: for people; json: one object per batch.")
  var format = Format.text

  @Flag(help: "The same as --format json.")
  var json = false

  func validate() throws {
    if let limit, limit < 1 { throw ValidationError("--limit must be 1 or more, not \(limit)") }
  }

  func run() throws {
    try withLogErrors {
      let inspector = try LogInspector(directory: directory, fileSystem: LogCommand.fileSystem)
      if try !inspector.mergedFileNames().isEmpty {
        Terminal.complain("older records are in merged files, and are not printed: read them from a running server")
      }
      var output = Output(isLive: false)
      var left = limit ?? .max
      do {
        try inspector.forEachBatch(from: Offset(from)) { batch, file, position in
          let dumped = DumpedBatch(batch, file: file, position: position, withRecords: records)
          if json || format == .json {
            try output.write(try JSONText.line(dumped))
          } else {
            for line in dumped.lines { try output.write(line: line) }
          }
          left -= 1
          return left > 0
        }
      } catch let error as LogError {
        // The output from before the damage is still useful.
        try output.flush()
        throw error
      }
      try output.flush()
    }
  }
}
