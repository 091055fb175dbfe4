import Archive
import Basics

/// How a node merges and archives. From the environment, for as long as topics are a preview (``TopicsPreview``).
struct FileSettings: Hashable, Sendable {
  /// Bytes a second that merges read and fetches copy. A merge reads a segment twice, the second time from the page cache.
  var rate = 128 << 20
  /// nil: there is no archive.
  var archive: S3Location?
  var archiveInterval = Duration.seconds(10)
  var archiveRetention = Duration.seconds(7 * 86_400)

  init(_ environment: S3Location.Environment = { TopicsPreview.environment($0) }) throws(ConfigurationError) {
    func read<Value: Comparable>(
      _ name: String, least: String, _ parse: (String) throws(UnusableValue) -> Value
    ) throws(ConfigurationError) -> Value? {
      guard let text = environment(name) else { return nil }
      do throws(UnusableValue) {
        let (value, minimum) = try (parse(text), parse(least))
        guard value >= minimum else { throw UnusableValue("\(text) is too little", allowed: "use \(least) or more") }
        return value
      } catch { throw ConfigurationError(origin: name, problem: error.problem, allowed: error.allowed) }
    }
    rate = try read("PROGLOG_MERGE_RATE", least: "64KiB", Quantity.bytes).map { Int(clamping: $0) } ?? rate
    archiveInterval = try read("PROGLOG_ARCHIVE_INTERVAL", least: "1s", Quantity.duration) ?? archiveInterval
    archiveRetention = try read("PROGLOG_ARCHIVE_RETENTION", least: "1m", Quantity.duration) ?? archiveRetention
    guard let url = environment("PROGLOG_ARCHIVE_URL") else { return }
    do throws(ArchiveError) { archive = try S3Location(url, environment) } catch {
      throw ConfigurationError(origin: "PROGLOG_ARCHIVE_URL", problem: error.description, allowed: "")
    }
  }
}
