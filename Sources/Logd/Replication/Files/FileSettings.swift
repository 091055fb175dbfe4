import Archive
import CommitLog

/// How a node merges, scrubs and archives.
struct FileSettings: Hashable, Sendable {
  /// Bytes a second that merges read and fetches copy. A merge reads a segment twice, the second time from the page cache.
  var rate = 128 << 20
  /// From the beginning of one scrub to that of the next, at least.
  var scrubInterval = Duration.seconds(86_400)
  /// Bytes a second that a scrub reads: 675 GiB a day, and a few percent of a network disk.
  var scrubRate = 8 << 20
  /// nil: there is no archive.
  var archiveURL: String?
  var archiveInterval = Duration.seconds(10)
  var archiveRetention = Duration.seconds(7 * 86_400)
  /// nil: the default of ``ErasureSchedule``; zero: there is no deadline.
  var eraseWithin: Duration?

  var erasure: ErasureSchedule? {
    guard eraseWithin != .zero else { return nil }
    return ErasureSchedule(within: eraseWithin, archiveRetention: archiveURL == nil ? nil : archiveRetention)
  }

  /// With the region and the endpoint that the environment names.
  func locateArchive() throws -> S3Location? {
    try archiveURL.map { try S3Location($0, S3Location.processEnvironment) }
  }
}

extension SettingType<String> {
  static var archive: Self {
    Self(
      placeholder: "url",
      parse: { text throws(UnusableValue) in
        do { _ = try S3Location(text) { _ in nil } } catch { throw UnusableValue("\(error)", allowed: "") }
        return text
      }, text: { $0 })
  }
}
