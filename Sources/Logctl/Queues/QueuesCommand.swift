import ArgumentParser
import ProgLogClient

struct QueuesCommand: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "queues", abstract: "Creates and shows queues of jobs, and runs workers.",
    discussion: """
      A queue hands each record of a topic to one worker at a time, and retries it until a worker accepts it or it \
      becomes a dead letter. Kafka's clients call it a share group.

      Examples:
        logctl queues create emails
        logctl produce --topic emails ada@example.com
        logctl queues work emails -- ./send-email
        logctl queues describe emails
        logctl queues redrive emails
      """,
    subcommands: [
      QueuesCreateCommand.self, QueuesWorkCommand.self, QueuesListCommand.self, QueuesDescribeCommand.self,
      QueuesJobsCommand.self, QueuesAlterCommand.self, QueuesPauseCommand.self, QueuesResumeCommand.self,
      QueuesPurgeCommand.self, QueuesRedriveCommand.self, QueuesResetCommand.self, QueuesDeleteCommand.self,
    ], aliases: ["queue"])
}

struct QueuesListCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "list", abstract: "Lists the queues that you may see.",
    discussion: """
      \(QueueView.legend)

      Examples:
        logctl queues list
        logctl queues list --format json | jq 'select(.waiting > 1000)'
      """)

  @Option(help: "table: for people; json: one object per line.")
  var format = ListFormat.table

  @OptionGroup var connection: ConnectionOptions

  func run() async throws {
    try await self.connection.withClient { client in
      let queues = try await client.queues()
      try self.format.print(queues.map { QueueView(queue: $0, hasPartitions: false) }, QueueView.list(queues))
    }
  }
}

struct QueuesDescribeCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "describe", abstract: "Shows a queue's records by state, its settings and its problems.",
    discussion: """
      \(QueueView.legend) START is the first unfinished offset. 'logctl groups settings NAME' also shows the settings \
      that have their defaults.

      Examples:
        logctl queues describe emails
        logctl queues describe emails --format json | jq .oldest_seconds
      """)

  @Argument(help: ArgumentHelp("The queue.", valueName: "name"), completion: .queues)
  var name: String

  @Option(help: "table: for people; json: an object.")
  var format = ListFormat.table

  @OptionGroup var connection: ConnectionOptions

  func run() async throws {
    try await self.connection.withClient { client in
      let view = QueueView(queue: try await client.describeQueue(self.name), hasPartitions: true)
      try self.format.print([view], view.text)
    }
  }
}
