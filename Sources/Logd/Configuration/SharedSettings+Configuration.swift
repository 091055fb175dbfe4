import CommitLog
import LogFormat
import ReplicaInterface
import ReplicatedState
import Replication

extension SharedSettings {
  init(_ configuration: NodeConfiguration) {
    func text(_ duration: Duration) -> String { "\(Int64(duration / .milliseconds(1)))ms" }
    var values = Dictionary(
      uniqueKeysWithValues: Self.keys.map { key in
        let value =
          switch SettingKey(rawValue: key) {
          case .maximumRecordBytes: "\(configuration.maximumRecordBytes)"
          case .maximumBatchBytes: "\(configuration.maximumBatchBytes)"
          case .maximumStoreBytes: "\(configuration.maximumStoreBytes)"
          case .retentionBytes: "\(configuration.retention.maximumBytes ?? 0)"
          case .retentionAge: text(configuration.retention.maximumAge ?? .zero)
          case .electionTimeout: text(configuration.electionTimeout)
          case .heartbeatInterval: text(configuration.heartbeatInterval)
          case .membership: configuration.membership.rawValue
          default: preconditionFailure("\(key) is not among those that nodes compare")
          }
        return (key, value)
      })
    // For `logctl cluster status` only: the digest stays as earlier releases have it.
    values[SettingKey.eraseWithin.rawValue] = text(configuration.files.erasure?.deadline ?? .zero)
    values[SettingKey.archiveURL.rawValue] =
      configuration.files.archiveURL.map { RemoteFolder(url: $0, name: "").url } ?? "none"
    if configuration.files.archiveURL != nil {
      values[SettingKey.archiveRetention.rawValue] = text(configuration.files.archiveRetention)
    }
    values[SettingKey.offsetsRetention.rawValue] = text(configuration.offsetsRetention)
    values[SettingKey.localBytes.rawValue] = "\(configuration.files.localBytes)"
    // No setting: it tells the operator that this release knows narrow actions, valid certificates and separate limits.
    values["acl-version"] = "2"
    self.init(values: values)
  }
}
