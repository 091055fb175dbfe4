import Basics
package import Broker
package import ConfigFiles

/// A listener of a running node, with the addresses that are in force.
package final class ServedListener: Sendable {
  package let settings: KafkaListener
  /// It is nil unless a file lists the addresses.
  package let addressBook: EditedFile<ClientAddressBook>?

  init(_ settings: KafkaListener) {
    self.settings = settings
    if case .file(let path) = settings.addresses {
      addressBook = ClientAddresses(path: path, ownHost: "").file
    } else {
      addressBook = nil
    }
  }

  /// Stands in for a listener that only other members have, in a request that one of them has forwarded.
  convenience init(absent name: String) {
    self.init(KafkaListener(name: name, port: 0, security: ListenerSecurity(usesTLS: false, logins: [])))
  }

  package var name: String { settings.name }

  /// The address at which its clients reach all members, if they do. Only the leader serves them then.
  var sharedAddress: HostPort? {
    if case .shared(let address) = settings.addresses { address } else { addressBook?.contents.sharedAddress }
  }
}
