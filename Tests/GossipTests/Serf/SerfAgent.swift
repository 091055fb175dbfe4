import Foundation
import Gossip
import NIOCore
import Synchronization
import TestSupport

/// An agent of Debian's `serf`.
final class SerfAgent: Sendable {
  private static let path = ["/usr/bin/serf", "/usr/sbin/serf"].first {
    FileManager.default.isExecutableFile(atPath: $0)
  }

  static var isInstalled: Bool { path != nil }
  static let requirement = "serf is needed: run 'make deps' (Debian's package serf)"

  let name: String
  let address: GossipAddress
  private let host: (network: NetworkNamespaces, index: Int)?
  /// How its commands find it.
  private let target: [String]
  private let process: ChildProcess

  /// As its command prints them.
  struct Member: Decodable, Hashable {
    var name: String
    var addr: String
    var tags: [String: String]
    var status: String
  }

  /// As people start it, on a host of its own: it listens on all addresses.
  convenience init(
    _ name: String, on network: NetworkNamespaces, host: Int, joining other: String? = nil, _ arguments: [String] = []
  ) async throws {
    guard let path = Self.path else { throw NeverHappened(description: Self.requirement) }
    let command = network.command(
      on: host, path, ["agent", "-node=\(name)"] + (other.map { ["-join=\($0)"] } ?? []) + arguments)
    let address = try SocketAddress(ipAddress: network.address(host), port: 7946)
    guard let address = GossipAddress(address) else { throw NeverHappened(description: "\(address) is no address") }
    try await self.init(
      name, at: address, host: (network, host), target: [],
      process: try ChildProcess(command.executable, command.arguments))
  }

  /// On loopback. Returns when it answers. It joins, when it is to, before it does anything else.
  convenience init(
    _ name: String, at address: GossipAddress? = nil, tags: [String: String] = [:], joining other: GossipAddress? = nil,
    _ arguments: [String] = []
  ) async throws {
    guard let path = Self.path else { throw NeverHappened(description: Self.requirement) }
    let address = try address ?? FreePort.loopback()
    let target = ["-rpc-addr=\(try FreePort.loopback())"]
    let process = try ChildProcess(
      path,
      ["agent", "-node=\(name)", "-bind=\(address)", "-profile=local"] + target
        + tags.map { "-tag=\($0.key)=\($0.value)" } + (other.map { ["-join=\($0)"] } ?? []) + arguments)
    try await self.init(name, at: address, host: nil, target: target, process: process)
  }

  private init(
    _ name: String, at address: GossipAddress, host: (NetworkNamespaces, Int)?, target: [String], process: ChildProcess
  ) async throws {
    self.name = name
    self.address = address
    self.host = host
    self.target = target
    self.process = process
    try await eventually("\(name) answers") {
      guard process.isRunning else { throw NeverHappened(description: "\(name) ended: \(process.output)") }
      return try? await members()
    }
  }

  var log: String { process.output }
  var isRunning: Bool { process.isRunning }

  @discardableResult
  func command(_ arguments: String...) async throws -> String {
    guard let path = Self.path else { throw NeverHappened(description: Self.requirement) }
    let line = [arguments[0]] + target + arguments.dropFirst()
    let command = host.map { $0.network.command(on: $0.index, path, line) } ?? (executable: path, arguments: line)
    let result = try await run(command.executable, command.arguments)
    guard result.status == 0 else {
      throw NeverHappened(description: "serf \(arguments.joined(separator: " ")): \(result.output) \(result.errors)")
    }
    return result.output
  }

  func members() async throws -> [Member] {
    struct Answer: Decodable { var members: [Member] }
    return try JSONDecoder().decode(Answer.self, from: Data(try await command("members", "-format=json").utf8)).members
  }

  /// Waits until it shows a member so.
  func sees(_ name: String, _ status: String, tags: [String: String]? = nil) async throws {
    var member: Member?
    do {
      try await eventually("\(self.name) sees \(name) \(status) with \(tags ?? [:])") {
        member = try await members().first { $0.name == name }
        return member?.status == status && (tags == nil || member?.tags == tags) ? true : nil
      }
    } catch {
      throw NeverHappened(description: "\(error); last seen: \(member.map { "\($0)" } ?? "not listed")\n\(log)")
    }
  }

  /// kill -9
  func kill() async throws {
    process.send(SIGKILL)
    try await process.ended()
  }

  func leave() async throws {
    try await command("leave")
    try await ended()
  }

  func ended() async throws { try await process.ended() }
}

/// A port that is free for TCP and UDP: only its owner can tell which it has, and an agent does not.
enum FreePort {
  /// A port looks free until its agent has started, and tests run side by side.
  private static let drawn = Mutex<Set<UInt16>>([])

  static func loopback() throws -> GossipAddress {
    for _ in 0..<100 {
      let port = UInt16.random(in: 20_000...32_000)
      if drawn.withLock({ $0.insert(port).inserted }), try isFree(port, SOCK_STREAM), try isFree(port, SOCK_DGRAM) {
        return GossipAddress(bytes: [127, 0, 0, 1], port: port)
      }
    }
    throw NeverHappened(description: "no port is free")
  }

  private static func isFree(_ port: UInt16, _ type: __socket_type) throws -> Bool {
    let descriptor = socket(AF_INET, Int32(type.rawValue), 0)
    guard descriptor >= 0 else { throw NeverHappened(description: "no socket: errno \(errno)") }
    defer { close(descriptor) }
    var address = sockaddr_in()
    address.sin_family = sa_family_t(AF_INET)
    address.sin_port = port.bigEndian
    address.sin_addr.s_addr = UInt32(0x7f00_0001).bigEndian
    return withUnsafeBytes(of: &address) {
      bind(descriptor, $0.baseAddress?.assumingMemoryBound(to: sockaddr.self), socklen_t($0.count)) == 0
    }
  }
}
