import Basics
import Broker

/// A member's listeners and rack as gossip's tags, which is how release 0.6.0 tells and learns them during an upgrade.
///
/// The tag `kafka` is the listener `default`. The tag `listeners` has the others, as
/// `NAME=HOST:PORT` with commas between them. `NAME=PORT` stands for the host of the member's gRPC API.
enum ListenerTags {
  private static let defaultKey = "kafka"
  private static let rackKey = "rack"
  private static let othersKey = "listeners"
  /// Every member has this tag.
  private static let rpcKey = "rpc_addr"

  static func tags(_ advertisement: KafkaAdvertisement, rpcHost: String) -> [String: String] {
    let addresses = advertisement.listeners
    var tags: [String: String] = [:]
    tags[defaultKey] = addresses[KafkaListener.defaultName]?.description
    let others = addresses.filter { $0.key != KafkaListener.defaultName }
      .map { name, address in address.host == rpcHost ? "\(name)=\(address.port)" : "\(name)=\(address)" }
    // Without either tag, a member would seem to have said nothing yet.
    if !others.isEmpty || tags.isEmpty { tags[othersKey] = others.sorted().joined(separator: ",") }
    tags[rackKey] = advertisement.rack
    return tags
  }

  /// Returns the tags that are kept if not all fit: a further listener must not cost the first one its address.
  static func essential(of tags: [String: String]) -> [String: String] { tags.filter { $0.key != othersKey } }

  /// Returns nil for a member that has said nothing of its listeners, as while it starts.
  static func advertisement(in tags: [String: String]) -> KafkaAdvertisement? {
    guard tags[defaultKey] != nil || tags[othersKey] != nil else { return nil }
    let rpcHost = tags[rpcKey].flatMap { HostPort($0) }?.host
    var addresses: [String: HostPort] = [:]
    for entry in tags[othersKey]?.split(separator: ",") ?? [] {
      let parts = entry.split(separator: "=", maxSplits: 1).map(String.init)
      guard parts.count == 2 else { continue }
      if let port = UInt16(parts[1]) {
        addresses[parts[0]] = rpcHost.map { HostPort(host: $0, port: Int(port)) }
      } else {
        addresses[parts[0]] = HostPort(parts[1])
      }
    }
    addresses[KafkaListener.defaultName] = tags[defaultKey].flatMap { HostPort($0) }
    return KafkaAdvertisement(listeners: addresses, rack: tags[rackKey])
  }
}
