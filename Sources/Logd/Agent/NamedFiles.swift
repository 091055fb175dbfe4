import Archive
import Broker
import ConfigFiles
import Gossip
import KafkaServer
import Logging

/// The files that the settings name, read as the node reads them when it starts.
struct NamedFiles {
  let configuration: NodeConfiguration
  let settings: RawSettings

  init(_ configuration: NodeConfiguration, _ settings: RawSettings) {
    (self.configuration, self.settings) = (configuration, settings)
  }

  /// - Throws: what is wrong with the first that cannot be used.
  func check(_ logger: Logger) async throws(ConfigurationError) {
    do {
      _ = try await NodeSecurity.load(configuration, logger: logger)
      if let path = configuration.gossipKeyringFile { _ = try KeyringFile.load(path) }
      if let path = configuration.clientAddressesFile {
        let addresses = ClientAddresses(path: path, ownHost: configuration.nodeName)
        if case .failed(let error, _) = addresses.reload() { throw error }
      }
      for case .file(let path) in configuration.kafkaListeners.map(\.addresses) {
        try check(ClientAddresses(path: path, ownHost: "").file)
      }
      try check(configuration.kafka.racksFile.map(MemberRacks.file))
      if let path = configuration.kafka.usersFile { try check(PasswordUsers.file(at: path)) }
      if let path = configuration.limitsFile { try check(UsageLimiter(path: path).file) }
      _ = try configuration.files.locateArchive()
    } catch {
      let failure = NodeFailure(error, configuration)
      let origin = failure.setting.map { settings.origin(of: $0) }
      throw ConfigurationError(origin: origin ?? "the settings", problem: failure.text, allowed: "")
    }
  }

  private func check<Contents>(_ file: EditedFile<Contents>?) throws {
    if case .failed(let error, _) = file?.reload() { throw error }
  }
}
