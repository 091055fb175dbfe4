import ArgumentParser
import KafkaProtocol
import ProgLogClient

/// A topic's settings, by this program's options and by Kafka's names.
///
/// A Kafka name for retention or compaction takes the way of its option, so it asks before records are lost.
struct SettingOptions: ParsableArguments {
  struct Change {
    let name: String
    /// nil: the default.
    let value: String?
    let config: TopicConfig

    init(argument: String) throws(ValidationError) {
      guard let equals = argument.firstIndex(of: "=") else {
        throw ValidationError("write NAME=VALUE, such as max.message.bytes=65536")
      }
      let name = String(argument[..<equals])
      let text = String(argument[equals...].dropFirst())
      var value = text == "default" ? nil : text
      let isKept = TopicConfig.valueType(of: name) != nil
      // Servers reset any name, so a misspelt one would go unnoticed.
      guard isKept || (try? TopicConfig(name, nil)) != .withoutEffect else {
        throw ValidationError("there is no setting '\(name)': 'logctl topics describe NAME --all' lists them")
      }
      do throws(TopicConfig.Refusal) {
        if isKept, value != nil { value = try TopicConfig.spelling(of: name, text) }
        // Whether the cluster has append times is for the server to say.
        self.config = try TopicConfig(name, name == TopicConfig.Name.timestampType ? nil : value)
      } catch { throw ValidationError(error.description) }
      self.name = name
      self.value = value
    }
  }

  @OptionGroup var retention: RetentionOptions

  @Option(
    name: .shortAndLong,
    help: ArgumentHelp(
      """
      A setting by Kafka's name, as 'logctl topics describe --all' lists them; the value 'default' resets it. Can be \
      given several times.
      """, valueName: "name=value"), transform: Change.init(argument:))
  var config: [Change] = []

  @OptionGroup(title: "Compaction Options") var cleanup: CleanupOptions

  func validate() throws {
    guard Set(self.config.map(\.name)).count == self.config.count else {
      throw ValidationError("--config names a setting twice: keep one")
    }
    let (retention, cleanup) = self.over(TopicRetention(), TopicCleanup())
    guard self.retention.over(retention) == retention, self.cleanup.over(cleanup) ?? cleanup == cleanup else {
      throw ValidationError("--config and another option give one setting different values: keep one")
    }
  }

  /// The changes that have no option of their own.
  var kept: [Change] { self.config.filter { TopicConfig.valueType(of: $0.name) != nil } }

  /// Whether retention or compaction is named.
  var changesFields: Bool {
    !self.retention.isEmpty || self.cleanup.over(TopicCleanup()) != nil || self.config.count > self.kept.count
  }

  /// These settings, and the present ones where nothing is said.
  func over(_ retention: TopicRetention, _ cleanup: TopicCleanup) -> (retention: TopicRetention, cleanup: TopicCleanup)
  {
    var retention = self.retention.over(retention)
    var cleanup = self.cleanup.over(cleanup) ?? cleanup
    for change in self.config {
      switch change.config {
      case .age(let time): retention.age = time.map { .milliseconds($0) }
      case .bytes(let size): retention.bytes = size
      case .minimumLag(let time): cleanup.minimumLag = time.map { .milliseconds($0) }
      case .maximumLag(let time): cleanup.maximumLag = time.map { .milliseconds($0) }
      case .tombstone(let time): cleanup.tombstoneAge = time.map { .milliseconds($0) }
      case .cleanup(let compacts, let deletes):
        cleanup.policy = !compacts ? .delete : deletes ? .compactAndDelete : .compact
      case .fixed, .withoutEffect: break
      }
    }
    return (retention, cleanup)
  }

  /// Sends ``kept``, and warns of values that will not do what they seem to.
  func applyKept(to topic: TopicDescription, by leader: LeaderCall) async throws {
    guard !self.kept.isEmpty else { return }
    let resets = self.kept.filter { $0.value == nil }.map(\.name)
    if !resets.isEmpty { try await leader { try await $0.resetConfig(resets, ofTopic: topic.name, at: $1) } }
    let values = self.kept.reduce(into: [String: String]()) { $0[$1.name] = $1.value }
    guard !values.isEmpty else { return }
    try await leader { try await $0.setConfig(values, ofTopic: topic.name, at: $1) }
    let settings = try? await leader { try await $0.settings(ofTopic: topic.name, at: $1) }
    for setting in settings ?? [] where values[setting.name] != nil {
      if let note = setting.note { Terminal.complain("\(setting.name): \(note)") }
    }
  }
}
