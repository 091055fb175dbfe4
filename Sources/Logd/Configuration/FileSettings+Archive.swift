import Archive
import ConfigFiles
import Replication
import S3

extension FileSettings {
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
