import Basics
import Logging
import NIOCore
import NIOPosix

/// A file of the members that a node knew, so that it finds them again without seeds: a line each, address and name.
package enum KnownPeers {
  /// The file lies beside the log. A restarted node finds the others by it without seeds.
  package static let fileName = "gossip-peers"

  /// More members than a cluster has, with names of the longest.
  static let maximumBytes = 512 * 1024
  static let maximumPeers = 1024

  package struct Peer: Hashable, Sendable {
    package var name: MemberName
    package var address: GossipAddress

    package init(name: MemberName, address: GossipAddress) {
      self.name = name
      self.address = address
    }
  }

  static func encode(_ peers: [Peer]) -> [UInt8] {
    let lines = peers.prefix(maximumPeers).filter { isWritable($0.name) }.map { "\($0.address) \($0.name)\n" }
    return Array(lines.joined().utf8)
  }

  /// A name with a line's end in it would be two lines. Nobody gives one, but a stranger can.
  private static func isWritable(_ name: MemberName) -> Bool { !name.text.utf8.contains { $0 < 0x20 } }

  /// Lines that are no peers are left out and counted: the file only helps.
  package static func decode(_ bytes: [UInt8]) -> (peers: [Peer], badLines: Int) {
    var peers: [Peer] = []
    var badLines = 0
    for line in bytes.split(separator: UInt8(ascii: "\n")) where peers.count < maximumPeers {
      if let peer = peer(in: line) { peers.append(peer) } else { badLines += 1 }
    }
    return (peers, badLines)
  }

  private static func peer(in line: ArraySlice<UInt8>) -> Peer? {
    let parts = line.split(separator: UInt8(ascii: " "), maxSplits: 1)
    guard parts.count == 2, let name = String(validating: parts[1], as: UTF8.self), isWritable(MemberName(name)),
      name.utf8.count <= WireLimits.nameBytes, let text = String(validating: parts[0], as: UTF8.self),
      let address = address(in: text)
    else { return nil }
    return Peer(name: MemberName(name), address: address)
  }

  /// `10.0.0.1:7946` or `[::1]:7946`.
  static func address(in text: String) -> GossipAddress? {
    guard let colon = text.lastIndex(of: ":"), let port = UInt16(text[text.index(after: colon)...]), port != 0 else {
      return nil
    }
    var host = text[..<colon]
    if host.hasPrefix("["), host.hasSuffix("]") { host = host.dropFirst().dropLast() }
    guard let address = try? SocketAddress(ipAddress: String(host), port: Int(port)) else { return nil }
    return GossipAddress(address)
  }
}

/// Rewrites the file of known peers some time after they changed, on another thread, one write at a time. Confined to
/// the event loop.
final class PeersWriter {
  private let path: String
  private let eventLoop: any EventLoop
  private let logger: Logger
  private let peers: () -> [KnownPeers.Peer]
  private var written: [KnownPeers.Peer]?
  private var scheduled: Scheduled<Void>?
  private var writing: EventLoopFuture<Void>

  /// A cluster that starts changes many times at once.
  private static let delay = TimeAmount.seconds(1)

  init(
    path: String, eventLoop: any EventLoop, logger: Logger, peers: @escaping () -> [KnownPeers.Peer]
  ) {
    self.path = path
    self.eventLoop = eventLoop
    self.logger = logger
    self.peers = peers
    writing = eventLoop.makeSucceededVoidFuture()
  }

  func changed() {
    guard scheduled == nil else { return }
    scheduled = eventLoop.assumeIsolated().scheduleTask(in: Self.delay) {
      self.scheduled = nil
      self.write()
    }
  }

  private func write() {
    let peers = peers()
    guard peers != written else { return }
    written = peers
    let (path, eventLoop, logger) = (path, eventLoop, logger)
    writing = writing.flatMap {
      NIOThreadPool.singleton.runIfActive(eventLoop: eventLoop) {
        try SmallFile.replace(path, with: KnownPeers.encode(peers))
      }
    }.recover { error in
      logger.warning("cannot write the known peers to \(path): \(error)")
    }
  }

  /// Writes what is new at once.
  func stop() -> EventLoopFuture<Void> {
    if let scheduled {
      scheduled.cancel()
      self.scheduled = nil
      write()
    }
    return writing
  }
}

extension GossipHub {
  /// Reading a small file stops the loop once, before there is anything to do.
  func startWritingPeers() {
    guard let path = configuration.knownPeersFile else { return }
    do throws(FileError) {
      let (peers, badLines) = KnownPeers.decode(try SmallFile.read(path, limit: KnownPeers.maximumBytes))
      knownPeers = peers.filter { $0.name != configuration.name }
      if badLines > 0 { logger.warning("\(badLines) lines of \(path) are not valid peers") }
    } catch {
      if !error.isMissingFile { logger.warning("cannot read the known peers from \(path): \(error.problem)") }
    }
    peersWriter = PeersWriter(path: path, eventLoop: eventLoop, logger: logger) { [weak self] in
      self?.currentPeers ?? []
    }
  }

  /// The failed too: after all of a cluster failed at once, somebody has to call first.
  private var currentPeers: [KnownPeers.Peer] {
    core.memberViews.filter { $0.name != configuration.name && $0.status != .left }
      .map { KnownPeers.Peer(name: $0.name, address: $0.address) }
  }

  func peersChanged() { peersWriter?.changed() }

  func stopWritingPeers() -> EventLoopFuture<Void> {
    defer { peersWriter = nil }
    return peersWriter?.stop() ?? eventLoop.makeSucceededVoidFuture()
  }
}
