import ArgumentParser
import FoundationEssentials
import ProgLogAPI
import ProgLogClient

/// Restores a deleted topic.
struct TopicsUndeleteCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "undelete", abstract: "Restores a deleted topic, with its records and the offsets of its groups.",
    discussion: """
      A deleted topic can be restored for up to a day. 'logctl topics delete --purge' ends that time early, and so does \
      a cluster that must otherwise refuse records or new topics.

      Examples:
        logctl topics list --deleted
        logctl topics undelete orders
        logctl topics undelete orders --as orders-old
      """)

  @Argument(help: ArgumentHelp("The name that the topic had.", valueName: "name"))
  var name: String

  @Option(name: .customLong("as"), help: ArgumentHelp("Restore it under another name.", valueName: "name"))
  var newName: String?

  @Option(
    help: ArgumentHelp("The topic with this ID. Default: the one of that name that was deleted last.", valueName: "id"))
  var id: String?

  @OptionGroup var connection: ConnectionOptions

  func validate() throws {
    if self.newName == "" { throw ValidationError("--as needs a name") }
  }

  func run() async throws {
    try await self.connection.withLeader { leader in
      // With its ID, a call that is repeated does not restore a second topic. Without one, the server says why there is none.
      let ids = try await leader { try await $0.deletedTopics(at: $1) }.filter { $0.name == self.name }.map(\.id)
      let id = ids.first
      let topic = try await leader {
        try await $0.undeleteTopic(self.name, id: self.id ?? id ?? "", as: self.newName, at: $1)
      }
      try Terminal.say("restored \(TopicsDeleteCommand.loss(of: topic))")
      if self.id == nil, ids.count > 1 {
        Terminal.complain(
          "that is the one that was deleted last; --id restores an earlier one: \(ids.dropFirst().joined(separator: ", "))"
        )
      }
    }
  }
}

/// A name does not say which topic to purge.
enum TopicChoiceError: Error, CustomStringConvertible {
  case missing(String)
  /// With their IDs.
  case several(String, live: String?, deleted: [String])

  var description: String {
    switch self {
    case .missing(let name):
      return "there is no such topic \"\(name)\", and no deleted one: see 'logctl topics list --deleted'"
    case .several(let name, let live, let deleted):
      let ids = (live.map { ["\($0) (in use)"] } ?? []) + deleted.map { "\($0) (deleted)" }
      return "several topics are named \"\(name)\": choose one with --id: \(ids.joined(separator: ", "))"
    }
  }
}

/// A deleted topic as `logctl topics list --deleted` prints it.
struct DeletedTopicView: Encodable {
  let name: String
  let id: String
  let partitions: UInt32
  let deletedMilliseconds: Int64
  let remainingMilliseconds: UInt64

  private enum CodingKeys: String, CodingKey {
    case name
    case id
    case partitions
    case deletedMilliseconds = "deleted_milliseconds"
    case remainingMilliseconds = "remaining_milliseconds"
  }

  init(_ topic: DeletedTopic) {
    (self.name, self.id, self.partitions) = (topic.name, topic.id, topic.partitions)
    self.deletedMilliseconds = topic.deletedMilliseconds
    self.remainingMilliseconds = topic.remainingMilliseconds
  }

  static func table(_ topics: [DeletedTopic]) -> String {
    let rows = topics.map { topic in
      [
        topic.name, topic.id, "\(topic.partitions)",
        Date(timeIntervalSince1970: Double(topic.deletedMilliseconds / 1000)).formatted(Date.ISO8601FormatStyle()),
        DurationText.roughly(.milliseconds(topic.remainingMilliseconds)),
      ]
    }
    return TextTable.text([["NAME", "ID", "PARTITIONS", "DELETED", "TIME LEFT"]] + rows)
  }
}

extension DurationText {
  /// Rounded down to minutes: `23h59m`.
  static func roughly(_ duration: Duration) -> String {
    let (hours, minutes) = (duration.components.seconds / 60).quotientAndRemainder(dividingBy: 60)
    return (hours > 0 ? "\(hours)h" : "") + (hours > 0 && minutes == 0 ? "" : "\(minutes)m")
  }
}
