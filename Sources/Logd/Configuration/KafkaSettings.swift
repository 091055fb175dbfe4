import Basics
import ConfigFiles

/// How Kafka's clients reach a node.
struct KafkaSettings: Hashable, Sendable {
  static let usualPort = 9092
  /// The rack goes along in gossip, which has little space.
  static let maximumRackBytes = 64

  /// The port that somebody asked for; 0 picks any free one. See ``NodeConfiguration/kafkaPort``.
  var port: Int?
  /// Where clients reach the listener; nil: at the host of the gRPC API, and the port that it listens on.
  var advertised: HostPort?
  /// The partition count of topics that are created when a client first names them. nil turns automatic creation off.
  var partitionsOfNewTopics: Int?
  /// Where the node is, such as a zone of a cloud: consumers who say the same read from it.
  var rack: String?
  /// The racks of members that have none of their own, as ``MemberRacks``.
  var racksFile: String?
  /// Whether consumers without a rack are sent to followers; nil: when the leader is busy.
  var followerReads: Bool?
  /// Who may log in with a password; nil: nobody.
  var usersFile: String?
  /// A second port, for clients outside the members' network. Kafka's requests do not say by which address they came.
  var externalPort: Int?
  /// Where those clients reach each member, as a ``ClientAddressBook``.
  var addressesFile: String?
  /// The certificate that the external port presents instead of the server's.
  var externalCertificateFile: String?
  var externalKeyFile: String?
  var listeners: [ListenerSetting] = []
}

extension SettingType<String> {
  static var rack: Self {
    Self(
      placeholder: "name",
      parse: { text throws(UnusableValue) in
        guard text.utf8.count <= KafkaSettings.maximumRackBytes else {
          throw UnusableValue(
            "the name has \(text.utf8.count) bytes", allowed: "use at most \(KafkaSettings.maximumRackBytes)")
        }
        return text
      }, text: { $0 })
  }
}
