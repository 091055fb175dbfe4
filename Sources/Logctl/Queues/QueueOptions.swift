import ArgumentParser
import GroupProtocols
import ProgLogClient

/// A queue's settings, by this program's options and by their names.
struct QueueOptions: ParsableArguments {
  @Option(
    help: ArgumentHelp("How long a silent worker keeps a job. Initially 30s.", valueName: "time"),
    transform: { try QueueOptions.time($0) })
  var lock: Duration?

  @Option(help: ArgumentHelp("How often a job is delivered at most. Initially 12.", valueName: "count"))
  var deliveries: UInt32?

  @Option(
    help: ArgumentHelp("The pause before the first retry, which then doubles. Initially 1s.", valueName: "time"),
    transform: { try QueueOptions.time($0) })
  var backoff: Duration?

  @Option(
    help: ArgumentHelp("The longest pause before a retry. Initially 15m.", valueName: "time"),
    transform: { try QueueOptions.time($0) })
  var maxBackoff: Duration?

  @Option(
    help: ArgumentHelp("The time between a record's append and its first delivery. Initially 0.", valueName: "time"),
    transform: { try QueueOptions.time($0) })
  var delay: Duration?

  @Option(
    help: ArgumentHelp(
      "The header in which a job can name its own time: RFC 3339, or seconds or milliseconds since 1970. Initially none.",
      valueName: "name"))
  var timeHeader: String?

  @Option(help: ArgumentHelp("The most jobs that a worker gets at a time. Initially no limit.", valueName: "count"))
  var maxJobs: UInt32?

  @Flag(inversion: .prefixedNo, help: "Deliver the records of a key one at a time, in order. Initially off.")
  var keyOrder: Bool?

  @Option(
    help: ArgumentHelp(
      "Where the queue begins in a topic that is new to it: earliest, latest, or an age such as 2h. Initially earliest.",
      valueName: "position"), transform: { try QueueOptions.position($0) })
  var start: String?

  @Option(
    help: ArgumentHelp(
      "The topic for jobs that fail for good; it is created if it is missing. Initially NAME.dead.", valueName: "name"),
    completion: .topics)
  var deadLetterTopic: String?

  @Option(
    help: ArgumentHelp(
      "Delete dead letters at this age, such as 14d, even if they were not sent back. It applies to the whole dead-letter topic.",
      valueName: "time"), transform: { try DurationText.duration(argument: $0) })
  var deadLetterAge: Duration?

  @Flag(help: "Do not ask, even if --dead-letter-age deletes letters.")
  var yes = false

  @Flag(help: "Drop the jobs that fail for good.")
  var noDeadLetters = false

  @Flag(
    help:
      "Keep jobs and dead letters until all queues have finished them and all groups have read them, and then delete them."
  )
  var deleteFinished = false

  @Option(name: .shortAndLong, help: GroupSettingChange.help, transform: { try GroupSettingChange.parse($0) })
  var config: [GroupSettingChange] = []

  func validate() throws {
    _ = try self.edits()
    if self.deadLetterAge != nil, self.noDeadLetters {
      throw ValidationError("give either --dead-letter-age or --no-dead-letters")
    }
  }

  var letterLifetime: LetterLifetime? { self.deadLetterAge.map { LetterLifetime(age: $0, asks: !self.yes) } }

  /// A value of nil returns its setting to the default.
  func edits() throws -> [String: String?] {
    func text(_ time: Duration?) -> String? { time?.wholeMilliseconds.description }
    let options: [(GroupSetting, String?)] = [
      (.lockDuration, text(self.lock)), (.deliveryLimit, self.deliveries?.description), (.backoff, text(self.backoff)),
      (.maximumBackoff, text(self.maxBackoff)), (.delay, text(self.delay)), (.keyOrder, self.keyOrder?.description),
      (.timeHeader, self.timeHeader), (.maximumRecords, self.maxJobs?.description), (.start, self.start),
      (.deadLetterTopic, self.deadLetterTopic),
    ]
    var changes = options.filter { $0.1 != nil }.map { GroupSettingChange(name: $0.0.rawValue, value: $0.1) }
    if self.noDeadLetters {
      changes.append(GroupSettingChange(name: GroupSetting.deadLetterTopic.rawValue, value: nil))
    }
    return try GroupSettingChange.edits(changes + self.config)
  }

  /// Unlike retention, a queue has uses for milliseconds and for zero.
  static func time(_ argument: String) throws -> Duration {
    if argument == "0" || argument == "0s" { return .zero }
    if argument.hasSuffix("ms"), let number = UInt32(argument.dropLast(2)) { return .milliseconds(number) }
    guard let time = try? DurationText.duration(argument: argument) else {
      throw ValidationError("write 0, or a number and d, h, m, s or ms, such as 30s")
    }
    return time
  }

  private static func position(_ argument: String) throws -> String {
    if argument == "earliest" || argument == "latest" { return argument }
    guard let age = try? DurationText.duration(argument: argument) else {
      throw ValidationError("write earliest, latest, or a number and d, h, m or s, such as 2h")
    }
    return "by_duration:PT\(age.components.seconds)S"
  }
}

extension QueueDescription {
  var deadLetterTopic: String? { GroupSettings(self.settings).deadLetterTopic }
  var owner: String? { self.settings[GroupSetting.owner.rawValue].flatMap { $0.isEmpty ? nil : $0 } }
}
