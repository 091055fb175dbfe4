import ArgumentParser
import FoundationEssentials
import Glibc
import ProgLogClient
import Schemas

struct QueuesWorkCommand: AsyncParsableCommand {
  /// Each command takes a thread of Dispatch, which has 255.
  private static let maximumConcurrency = 200

  static let configuration = CommandConfiguration(
    commandName: "work", abstract: "Runs a command for each job of a queue.",
    discussion: """
      The command gets the record's value on standard input, and runs without a shell. Exit status 0 accepts the job, \
      \(JobCommand.rejectionStatus) rejects it for good, and anything else releases it for a retry. Its lock is renewed \
      meanwhile; if the lock is lost, the command is stopped. A job can run more than once.

      The environment has PROGLOG_JOB_QUEUE, _TOPIC, _PARTITION, _OFFSET, _DELIVERY (from 1), _TIMESTAMP (milliseconds), \
      _KEY and _HEADERS (name=value&...). The last two are percent-encoded, as in a URL.

      After SIGTERM, SIGHUP or Ctrl-C, running commands finish. A second signal kills them and releases their jobs.

      Examples:
        logctl queues work emails -- ./send-email --from shop@example.com
        logctl queues work videos --concurrency 4 --job-timeout 10m -- ./encode
        logctl queues work texts --until-empty --result-topic counts -- wc -w
      """)

  @Argument(help: ArgumentHelp("The queue.", valueName: "name"), completion: .queues)
  var name: String

  @Option(help: ArgumentHelp("How many commands run at a time.", valueName: "count"))
  var concurrency = 1

  @Option(
    help: ArgumentHelp("Stop a command after this long, and release its job. Default: no limit.", valueName: "time"),
    transform: { try QueueOptions.time($0) })
  var jobTimeout: Duration?

  @Option(
    help: ArgumentHelp(
      "After exit status \(JobCommand.postponingStatus), retry the job this much later without counting the delivery.",
      valueName: "time"), transform: { try QueueOptions.time($0) })
  var postpone: Duration?

  @Flag(help: "Stop when no job is waiting, locked or in backoff.")
  var untilEmpty = false

  @Option(name: [.customShort("n"), .long], help: ArgumentHelp("Stop after so many deliveries.", valueName: "count"))
  var limit: Int?

  @Option(
    help: ArgumentHelp(
      "Append each accepted job's standard output to this topic, exactly once, with the job's key. Less than 1 MiB.",
      valueName: "name"), completion: .topics)
  var resultTopic: String?

  @Flag(help: "Give the command JSON in place of a value that names a schema of the registry.")
  var decode = false

  @OptionGroup(title: "Schema Registry Options") var registry: RegistryOptions
  @OptionGroup var connection: ConnectionOptions

  @Argument(parsing: .postTerminator, help: "The program and its arguments, after --.")
  var command: [String] = []

  func validate() throws {
    guard !self.command.isEmpty else {
      throw ValidationError("give the command after --, as in 'logctl queues work emails -- ./send-email'")
    }
    guard 1...Self.maximumConcurrency ~= self.concurrency else {
      throw ValidationError("--concurrency must be from 1 to \(Self.maximumConcurrency): for more, run several workers")
    }
    guard self.limit ?? 1 > 0 else { throw ValidationError("--limit must be more than 0") }
    guard self.decode || self.registry.registry == nil else { throw ValidationError("--registry needs --decode") }
    guard self.jobTimeout != .zero else { throw ValidationError("--job-timeout must be more than 0") }
    guard self.resultTopic != logTopic else { throw ValidationError("--result-topic cannot be '\(logTopic)'") }
  }

  private func decoder(_ client: ProgLogClient) throws -> JobDecoder? {
    guard self.decode else { return nil }
    let registry = try self.registry.open(self.connection, client) {
      Terminal.complain("jobs wait for their schemas: \($0)")
    }
    return JobDecoder(registry: registry)
  }

  func run() async throws {
    // If the parent ignores this signal, the kernel would discard the commands' exit statuses.
    signal(SIGCHLD, SIG_DFL)
    try await self.connection.withClient { client in
      let command = JobCommand(words: self.command, inherited: ProcessInfo.processInfo.environment)
      try command.check()
      let queue = try await client.describeQueue(self.name)
      if queue.isPaused { Terminal.complain(QueueView.pause) }
      if let topic = self.resultTopic {
        guard !queue.topics.contains(topic) else {
          throw CommandFailure("each result in topic \(topic) would be a new job: choose another --result-topic")
        }
        _ = try await client.topics([topic])
      }
      let runner = JobRunner(
        client, command, decoder: try self.decoder(client), timeout: self.jobTimeout, resultTopic: self.resultTopic,
        postponement: self.postpone)
      let worker = QueueWorker(
        client: client, queue: self.name, runner: runner, concurrency: self.concurrency, limit: self.limit ?? .max,
        stopsWhenEmpty: self.untilEmpty)
      try await Interruption.handling({ runner.interrupt() }, during: { try await worker.run() })
    }
  }
}
