import ArgumentParser

struct QueuesRedriveCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "redrive", abstract: "Gives the jobs of a queue's dead letters back to its workers.",
    discussion: """
      The queue delivers the original records again, so the topic and its other readers see no change. Each letter is \
      sent back once, even if this command is killed or runs twice: the queue NAME.redrive keeps the progress. Letters \
      that arrive meanwhile are left for the next run. The letters stay in their topic until retention removes them.

      Examples:
        logctl consume --topic emails.dead --format json
        logctl queues redrive emails
        logctl queues redrive emails --rate 20 --append-missing
      """)

  @Argument(help: ArgumentHelp("The queue.", valueName: "name"), completion: .queues)
  var name: String

  @Option(help: ArgumentHelp("The most jobs to send back in a second. Default: no limit.", valueName: "jobs"))
  var rate: Double?

  @Flag(
    help: "Append the jobs to their topic as new records, which all its readers get. Refused for a compacted topic.")
  var append = false

  @Flag(help: "Append only the jobs that retention has removed from their topic.")
  var appendMissing = false

  @Flag(help: "Pass over letters for good if they cannot be sent back, instead of stopping.")
  var skipRefused = false

  @OptionGroup var connection: ConnectionOptions

  /// This is about one job in a quarter of an hour.
  private static let lowestRate = 0.001

  func validate() throws {
    guard self.rate ?? .infinity >= Self.lowestRate else {
      throw ValidationError("--rate must be at least \(Self.lowestRate); leave it out for no limit")
    }
    if self.append, self.appendMissing { throw ValidationError("give either --append or --append-missing") }
  }

  func run() async throws {
    let mode: RedriveMode = self.append ? .append : self.appendMissing ? .appendMissing : .requeue
    try await self.connection.withClient { client in
      var redrive = try await Redrive(of: self.name, mode: mode, skipsRefused: self.skipRefused, client)
      do { try await redrive.run(rate: self.rate ?? .infinity, timeout: .seconds(self.connection.timeout)) } catch {
        try? redrive.sender.tally.print()
        throw error
      }
      try redrive.sender.tally.print()
    }
  }
}
