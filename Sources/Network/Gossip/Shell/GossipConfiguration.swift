package import NIOCore

/// How a node gossips.
package struct GossipConfiguration: Sendable {
  package var name: MemberName
  /// UDP and TCP, both on the one port. Port 0 is one of the system's choice.
  package var bindAddress: SocketAddress
  /// The address that other members are given, or nil for the bound address. A wildcard cannot be advertised.
  package var advertisedAddress: GossipAddress?
  package var tags: [String: String]
  package var settings: GossipSettings
  package var security: GossipSecurity
  /// Rewritten when keys change. Its keys are those of `security` at the start.
  package var keyringFile: String?
  package var knownPeersFile: String?
  package var limits: Limits
  /// May add handlers to the channel that listens for TCP, on its event loop.
  package var onListen: @Sendable (any Channel) throws -> Void = { _ in }

  package init(
    name: MemberName, bindAddress: SocketAddress, advertisedAddress: GossipAddress? = nil, tags: [String: String] = [:],
    settings: GossipSettings = .lan, security: GossipSecurity = GossipSecurity(), keyringFile: String? = nil,
    knownPeersFile: String? = nil, limits: Limits = Limits()
  ) {
    self.name = name
    self.bindAddress = bindAddress
    self.advertisedAddress = advertisedAddress
    self.tags = tags
    self.settings = settings
    self.security = security
    self.keyringFile = keyringFile
    self.knownPeersFile = knownPeersFile
    self.limits = limits
  }

  /// Limits on the streams that other nodes open.
  package struct Limits: Hashable, Sendable {
    /// At once. memberlist's maxPushPullRequests.
    package var streams = 128
    /// Whoever connects has something to say.
    package var firstByteTimeout: TimeAmount = .seconds(5)
    /// The size limit of one stream, both as received and after decompression.
    package var streamBytes = WireLimits.streamBytes
    /// The size limit of all streams together, as received.
    package var allStreamBytes = 32 << 20

    package init() {}
  }
}

/// Why a node does not start.
package enum GossipStartError: Error, CustomStringConvertible {
  case cannotBind(address: String, protocolName: String, reason: String)
  case wildcardCannotBeTold(address: String)
  case badName(String)
  case tags(TagsTooLong)
  case alreadyStarted

  package var description: String {
    switch self {
    case .cannotBind(let address, let name, let reason): "cannot listen on \(address) (\(name)): \(reason)"
    case .wildcardCannotBeTold(let address):
      "gossip listens on \(address), which cannot be advertised: give an address to advertise"
    case .badName(let name): "'\(name)' is not a valid member name: it must have 1 to \(WireLimits.nameBytes) bytes"
    case .tags(let error): "\(error)"
    case .alreadyStarted: "a node can only be started once: create another one"
    }
  }
}
