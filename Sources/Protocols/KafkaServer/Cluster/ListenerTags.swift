import Basics

/// The addresses of a member's listeners as gossip's tags, of which all together may have 512 bytes.
///
/// Earlier releases read and write only `kafka`, which is the listener `default`. The tag `listeners` has the others, as
/// `NAME=HOST:PORT` with commas between them. `NAME=PORT` stands for the host of the member's gRPC API.
enum ListenerTags {
  static let defaultKey = "kafka"
  private static let othersKey = "listeners"
  /// Every member has this tag.
  private static let rpcKey = "rpc_addr"

  /// - Parameter addresses: are keyed by the listeners' names.
  static func tags(_ addresses: [String: HostPort], rpcHost: String) -> [String: String] {
    var tags: [String: String] = [:]
    tags[defaultKey] = addresses[KafkaListener.defaultName]?.description
    let others = addresses.filter { $0.key != KafkaListener.defaultName }
      .map { name, address in address.host == rpcHost ? "\(name)=\(address.port)" : "\(name)=\(address)" }
    // Without either tag, a member would seem to have said nothing yet.
    if !others.isEmpty || tags.isEmpty { tags[othersKey] = others.sorted().joined(separator: ",") }
    return tags
  }

  /// Returns nil for a member that has said nothing of its listeners, as while it starts.
  static func addresses(in tags: [String: String]) -> [String: HostPort]? {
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
    return addresses
  }
}
