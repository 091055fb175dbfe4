import ArgumentParser
import ProgLogClient

struct QueuesPauseCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "pause", abstract: "Stops a queue's deliveries.",
    discussion: """
      Running jobs finish, workers wait, and producers go on. No job uses up its retries during the pause.

      Examples:
        logctl queues pause emails
      """)

  @Argument(help: ArgumentHelp("The queue.", valueName: "name"), completion: .queues)
  var name: String

  @OptionGroup var connection: ConnectionOptions

  func run() async throws {
    try await self.connection.withClient { try await $0.pauseQueue(self.name) }
    try Terminal.say("queue \(self.name) is paused")
  }
}

struct QueuesResumeCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "resume", abstract: "Ends a queue's pause.",
    discussion: """
      Waiting workers get jobs at once.

      Examples:
        logctl queues resume emails
      """)

  @Argument(help: ArgumentHelp("The queue.", valueName: "name"), completion: .queues)
  var name: String

  @OptionGroup var connection: ConnectionOptions

  func run() async throws {
    try await self.connection.withClient { try await $0.resumeQueue(self.name) }
    try Terminal.say("queue \(self.name) delivers jobs")
  }
}

struct QueuesPurgeCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "purge", abstract: "Drops the jobs that wait for a worker or a retry.",
    discussion: """
      Workers can go on. Running jobs keep their locks. Other queues of the topic keep their jobs. Asks \
      you to type the queue's name, unless you give --yes.

      Examples:
        logctl queues purge emails
      """)

  @Argument(help: ArgumentHelp("The queue.", valueName: "name"), completion: .queues)
  var name: String

  @Flag(help: "Purge it without asking.")
  var yes = false

  @OptionGroup var connection: ConnectionOptions

  func run() async throws {
    try await self.connection.withClient { client in
      let queue = try await client.describeQueue(self.name)
      let jobs = (queue.counts.waiting + queue.counts.inBackoff).counting("job")
      if !self.yes { try await Confirmation().ask(before: "drop \(jobs) of queue \(self.name)", word: self.name) }
      try Terminal.say("dropped \(await client.purgeQueue(self.name).counting("job"))")
      await SkippedJobs.warn(in: queue.topics, self.connection)
    }
  }
}

struct QueuesJobsCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "jobs", abstract: "Lists the locked jobs, and those that wait for a retry.",
    discussion: """
      A retired job waits for its dead letter. REMAINING is the time until the lock or the backoff ends.

      Examples:
        logctl queues jobs emails
        logctl queues jobs emails --format json | jq 'select(.delivery_count > 3)'
      """)

  @Argument(help: ArgumentHelp("The queue.", valueName: "name"), completion: .queues)
  var name: String

  @Option(
    name: [.customShort("n"), .long], help: ArgumentHelp("The most jobs of each kind, up to 10000.", valueName: "count")
  )
  var limit: UInt32 = 100

  @Option(help: "table: for people; json: one object per line.")
  var format = ListFormat.table

  @OptionGroup var connection: ConnectionOptions

  func run() async throws {
    try await self.connection.withClient { client in
      let list = try await client.jobs(inQueue: self.name, limit: Int(self.limit))
      let rows = list.jobs.map { job -> [String] in
        [
          job.topic, "\(job.partition)", "\(job.offset)", job.state.rawValue, "\(job.deliveryCount)",
          QueueView.text(of: .milliseconds(job.remainingMilliseconds)),
        ]
      }
      try self.format.print(
        list.jobs, TextTable.text([["TOPIC", "PARTITION", "OFFSET", "STATE", "DELIVERIES", "REMAINING"]] + rows))
      if list.hasMore { Terminal.complain("there are more jobs than --limit") }
    }
  }
}
