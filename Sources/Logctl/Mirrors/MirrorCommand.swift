import ArgumentParser
import LogFormat
import Mirror
import ProgLogClient
import ReplicatedState
import Synchronization

/// Moving in from Kafka.
struct MirrorCommand: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "mirror", abstract: "Copies topics and groups from a running Kafka, with the same offsets.",
    discussion: """
      The source is Kafka 2.8 or later, Redpanda or another ProgLog, and is only read. A copied topic can be read here at \
      once, and written after 'promote'. Needs an administrator's rights.

      Examples:
        logctl mirror check old --from kafka:9092 --topics 'shop.*'
        logctl mirror run old --from kafka:9092 --topics 'shop.*'
        logctl mirror status old
        logctl mirror promote old
      """,
    subcommands: [MirrorCheckCommand.self, MirrorRunCommand.self, MirrorStatusCommand.self, MirrorPromoteCommand.self])
}

struct MirrorRunCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "run", abstract: "Copies until it is stopped.",
    discussion: """
      It follows new topics, partitions, settings, deleted records and the groups' offsets. It keeps nothing of its own: \
      after any interruption, repeat the command. It waits for brokers and servers that are away, and ends only for a \
      failure such as a wrong password.

      Examples:
        logctl mirror run old --from kafka:9092 --topics 'shop.*'
        logctl mirror run old --command-config client.properties --topics '.*' \\
          --rate 20MiB --acls
      """)

  @OptionGroup var mirror: MirrorArguments

  @Option(
    help: ArgumentHelp("Copy at most this much a second, such as 20MiB.", valueName: "size"),
    transform: { try ByteCount.bytes(argument: $0) })
  var rate: UInt64?

  @Flag(
    help:
      "Add the source's ACLs and quotas to those here, and follow their changes. Users are not copied: Kafka gives no passwords out."
  )
  var acls = false

  @OptionGroup(title: "Schema Registry Options") var registry: RegistryOptions
  @OptionGroup(title: "Schema Registry Options") var schemaIDs: MirrorSchemaOptions

  func run() async throws {
    let adjust: @Sendable (inout MirrorOptions) -> Void = { options in
      (options.bytesPerSecond, options.copiesACLs) = (self.rate.map { Int(clamping: $0) }, self.acls)
      // Unlike the other commands, a copier that is given no --groups copies all.
      options.groups = self.mirror.groups ?? .all
    }
    try await self.mirror.withLink(adjust: adjust) { link, target, _ in
      let link = try self.schemaIDs.adding(to: link, self.registry, target.client, self.mirror.connection)
      try await Interruption.stopping {
        let copier = try await Copier(link)
        let status = try await copier.status()
        guard !status.partitions.isEmpty else {
          throw status.deletedTopics.first.map { MirrorError(Copier.note(onDeleted: $0)) } ?? MirrorError.noTopics
        }
        let last = Mutex("")
        try await copier.run { progress in
          let line = Self.line(progress)
          if last.withLock({ exchange(&$0, with: line) }) != line { try? Terminal.say(line) }
        } say: {
          try? Terminal.say($0)
        }
      }
    }
  }

  static func line(_ progress: Copier.Progress) -> String {
    let report = progress.report
    var parts = ["copied \(ProduceProgress.size(progress.copiedBytes))"]
    if progress.bytesPerSecond > 0 { parts.append("\(ProduceProgress.size(progress.bytesPerSecond))/s") }
    if report.lag > 0 { parts.append("\(report.lag.counting("offset")) behind") }
    if let seconds = progress.timeLeft?.components.seconds, report.lag > 0 {
      parts.append(seconds < 120 ? "about \(seconds + 1) s left" : "about \(seconds / 60) min left")
    }
    if report.stalledPartitions > 0 { parts.append("\(report.stalledPartitions.counting("partition")) stalled") }
    if report.lateOffsets > 0 {
      parts.append("\(report.lateOffsets.counting("late offset")) at the source")
    }
    if report.lag == 0, report.lateOffsets == 0, report.problem == nil { parts.append("up to date") }
    return parts.joined(separator: ", ")
  }
}

extension MirrorError {
  static let noTopics = MirrorError(
    "the source shows no topic that --topics matches: the pattern must match a whole name, and the user needs Describe on the topics"
  )
}
