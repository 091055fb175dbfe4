import ArgumentParser

struct QueuesRedriveCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "redrive", abstract: "Sends a queue's dead letters back as new jobs.",
    discussion: """
      Each letter is appended to its original partition exactly once, even if this command is killed or runs twice: the \
      queue NAME.redrive keeps the progress. Letters that arrive meanwhile are left for the next run. All other readers \
      of the topic get the new records too. The letters stay in their topic until retention removes them.

      Examples:
        logctl consume --topic emails.dead --format json
        logctl queues redrive emails
      """)

  @Argument(help: ArgumentHelp("The queue.", valueName: "name"), completion: .queues)
  var name: String

  @Flag(
    help: "Pass over letters for good if their topic has left the queue or finds them invalid, instead of stopping.")
  var skipRefused = false

  @OptionGroup var connection: ConnectionOptions

  func run() async throws {
    try await self.connection.withClient { client in
      var redrive = try await Redrive(of: self.name, skipsRefused: self.skipRefused, client)
      do { try await redrive.run(timeout: .seconds(self.connection.timeout)) } catch {
        try? redrive.tally.print()
        throw error
      }
      try redrive.tally.print()
    }
  }
}
