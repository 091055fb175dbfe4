import Basics
import Broker
import ConfigFiles
import HTTPServing
import KafkaServer
import Logging
import NIOCore
import Synchronization

/// The names that this node's settings and files give for it or its cluster, for ``HostCheck``.
final class OwnHosts: Sendable {
  /// The longest name in DNS (RFC 1035 §2.3.4).
  private static let longestNameBytes = 253

  private let names: Set<String>
  private let books = Mutex<[EditedFile<ClientAddressBook>]>([])
  private let throttle = Mutex(LogThrottle())
  private let logger: Logger

  init(_ configuration: NodeConfiguration, logger: Logger) {
    let kafka = configuration.kafkaListeners.map { listener -> HostPort? in
      switch listener.addresses {
      case .own(let address): address
      case .shared(let address): address
      case .file: nil
      }
    }
    let own = [configuration.bindAddress, configuration.advertiseRPCAddress, configuration.advertiseGossipAddress]
    let addresses = (own + kafka).compactMap(\.self) + configuration.startJoinAddresses
    let pages = configuration.httpAllowedOrigins.compactMap { $0.split(separator: "://").last.map(String.init) }
    let hosts = addresses.map(\.description) + pages + [configuration.nodeName, Machine.hostName]
    names = Set(hosts.map { RequestHost($0).name })
    self.logger = logger
  }

  /// Adds the names in these files, as they are at the time of each request.
  func follow(_ files: [EditedFile<ClientAddressBook>]) { books.withLock { $0 = files } }

  /// Returns what to tell the caller, or nil if the name is known. It also logs a refusal, because monitoring hides the answer.
  func refusal(of host: RequestHost, on port: String) -> String? {
    if names.contains(host.name) || books.withLock({ $0.contains { $0.contents.lists(host.name) } }) { return nil }
    let name = host.name.cut(toBytes: Self.longestNameBytes)
    let remedy = "use an IP address, or, if the name is yours, add http://\(name) to --http-allowed-origins"
    if let leftOut = throttle.withLock({ $0.admit(at: .now()) }) {
      logger.warning(
        "refused a request for an unknown host",
        metadata: ["host": "\(name)", "port": "\(port)", "what_to_do": "\(remedy)", "left_out": "\(leftOut)"])
    }
    return "this server does not know the name \(name), which could be that of a stranger's web page: \(remedy)"
  }
}
