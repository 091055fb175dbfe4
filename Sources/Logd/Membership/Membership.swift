import Basics
import Broker
import Gossip
import KafkaServer
import Logging
import NIOCore
import NIOPosix
import Peers
import Raft
import ReplicaInterface

/// How a node takes part in gossip, from its settings.
struct Membership {

  let configuration: NodeConfiguration
  let logger: Logger

  /// Reads the keyring and looks up the addresses. Blocks on the disk and on the resolver.
  ///
  /// - Throws: what is wrong with a file or an address.
  func gossipConfiguration() throws -> GossipConfiguration {
    let keyring = try configuration.gossipKeyringFile.map { try KeyringFile.load($0) }
    var settings = GossipSettings.lan
    settings.objection = ForeignCluster.objection
    return GossipConfiguration(
      name: MemberName(configuration.nodeName), bindAddress: try address(of: configuration.bindAddress, .bindAddress),
      advertisedAddress: try advertisedAddress(), settings: settings,
      security: GossipSecurity(keyring: keyring), keyringFile: configuration.gossipKeyringFile,
      knownPeersFile: "\(configuration.dataDirectory)/\(KnownPeers.fileName)")
  }

  /// Returns nil if that is where the node listens.
  private func advertisedAddress() throws -> GossipAddress? {
    guard let advertised = configuration.advertiseGossipAddress else { return try machineAddress() }
    return GossipAddress(try address(of: advertised, .advertiseGossipAddress))
  }

  /// If the node listens on a wildcard, returns its first address that others can reach. Otherwise returns nil.
  func machineAddress() throws -> GossipAddress? {
    let bound = try address(of: configuration.bindAddress, .bindAddress)
    guard let wildcard = GossipAddress(bound), wildcard.isWildcard else { return nil }
    let all = try System.enumerateDevices().compactMap { $0.address.flatMap { GossipAddress($0) } }
    guard var own = Self.advertisable(all, for: wildcard) else {
      throw ConfigurationError(
        origin: "--\(SettingKey.bindAddress.rawValue)",
        problem: "other nodes cannot reach \(configuration.bindAddress), and this machine has no other address",
        allowed: "set one with --\(SettingKey.advertiseGossipAddress.rawValue)")
    }
    own.port = UInt16(configuration.bindAddress.port)
    return own
  }

  /// The first that others reach. A wildcard of IPv6 listens for IPv4, too, which is the more likely to be everywhere.
  static func advertisable(_ addresses: [GossipAddress], for wildcard: GossipAddress) -> GossipAddress? {
    let reachable = addresses.filter { $0.isReachableByOthers }
    return reachable.first { $0.host.count == 4 } ?? (wildcard.host.count == 4 ? nil : reachable.first)
  }

  private func address(of target: HostPort, _ key: SettingKey) throws -> SocketAddress {
    let addresses = try HostLookup.resolve(target)
    guard let address = addresses.first else {
      throw ConfigurationError(
        origin: "--\(key.rawValue)", problem: "\(target.host) has no address", allowed: "name a host that has one")
    }
    return address
  }

  func service(
    control: any ClusterControl, gossip configuration: GossipConfiguration, contact: GossipContact,
    kafkaAddresses: KafkaAddresses, eventLoop: any EventLoop, didStart: @escaping @Sendable (GossipAddress) -> Void
  ) -> MembershipService {
    let checks = MemberChecks()
    let gossip = GossipNode(configuration, eventLoop: eventLoop, logger: logger) { _ in checks.request() }
    return MembershipService(
      control: control, gossip: gossip, checks: checks, role: self.configuration.wantedRole,
      seeds: GossipSeeds(addresses: self.configuration.startJoinAddresses), contact: contact,
      kafkaAddresses: kafkaAddresses, didStart: didStart,
      logger: logger)
  }
}

extension NodeConfiguration {
  var wantedRole: Member.Role { isReader ? .learner : .voter }
}

extension GossipAddress {
  /// Neither loopback nor one that counts on its own wire only.
  fileprivate var isReachableByOthers: Bool {
    let host = Array(host)
    if host.count == 4 { return host[0] != 127 && !host.starts(with: [169, 254]) }
    return !isLoopbackOfIPv6 && !(host[0] == 0xfe && host[1] & 0xc0 == 0x80)
  }

  private var isLoopbackOfIPv6: Bool { host.dropLast().allSatisfy { $0 == 0 } && host.last == 1 }
}

/// The state from which a node describes itself in gossip, kept between checks of its status.
struct MembershipState {
  private var memory = MembershipMemory()

  /// - Returns: nil: its port is not bound yet, so that there is nothing to say.
  mutating func request(_ status: NodeStatus, role: Member.Role = .voter) -> JoinRequest? {
    guard !status.address.isEmpty else { return nil }
    memory.remember(status)
    return JoinRequest(
      peer: status.peer, address: status.address, role: role, clusterID: status.clusterID,
      wasMember: memory.wasMember)
  }
}
