import Basics

/// Decides which connections of clients and probes a node keeps. A value.
///
/// A connection *waits* until it has made a request, after its login if it needs one. It is then *active*, and counts against the shares
/// of its port and its caller. Active connections never fill the table, so a new connection is always accepted: if the table is full,
/// it displaces one that waits.
package struct ConnectionTable: Sendable {
  package enum Port: String, CaseIterable, Sendable {
    case rpc
    case kafka
    case http
    /// Event streams arrive at the HTTP port. They never end, so they have a share apart from its requests.
    case streams
    case ops

    package static let listening: [Port] = [.rpc, .kafka, .http, .ops]

    /// The most active connections, however many descriptors there are. It bounds their memory.
    package var maximum: Int {
      switch self {
      case .rpc: 10_000
      case .kafka: 16_384
      case .http, .streams: 65_536
      case .ops: 1_024
      }
    }
  }

  /// Whose share an active connection counts against.
  package enum Owner: Hashable, Sendable, CustomStringConvertible {
    /// A user has one share for all ports and addresses. Names are bytes, because `String` takes some different ones for equal.
    case user([UInt8])
    /// Without logins, many teams can have one address. So an address has a share on each port, and for the streams of each team.
    case address(String, Port, team: String? = nil)

    package init(user: String?, address: String, port: Port, team: String? = nil) {
      self = user.map { .user(Array($0.utf8)) } ?? .address(address, port, team: team)
    }

    package var description: String {
      switch self {
      case .user(let name): "user \(String(decoding: name, as: UTF8.self))"
      case .address(let address, _, let team): "address \(address)" + (team.map { " for \($0)" } ?? "")
      }
    }
  }

  package enum Refusal: Error, Equatable, CustomStringConvertible {
    case portIsAtMaximum(Port)
    case noMemory(Port)
    case noDescriptors(Port)
    case overShare(Owner, held: Int)

    package var description: String {
      switch self {
      case .portIsAtMaximum(let port):
        "this node has \(port.maximum) active connections (\(port)), which is the most: close some, or use another node"
      case .noMemory(let port):
        "this node has no memory for more connections (\(port)): close some, use another node, or raise its memory limit"
      case .noDescriptors(let port):
        "this node has no file descriptors for more connections (\(port)): close some, or raise its limit on open files"
      case .overShare(let owner, let held):
        "\(owner) has \(held) connections to this node, which is its share: close some, or raise the node's limit on open files"
      }
    }
  }

  /// Counts up, so that a lower one is older.
  private typealias Turn = Int

  private struct Entry {
    enum State {
      case waiting(since: Turn)
      case active(Port, Owner)
    }

    let port: Port
    let address: String
    var state: State
  }

  /// The waiting connections of one port.
  private struct Queue {
    /// An address with more than this many gives way before all others.
    private static let crowd = 8

    /// Oldest first.
    private(set) var all: [Turn] = []
    private var byAddress: [String: [Turn]] = [:]
    private var crowds: Set<String> = []

    /// The oldest of the largest crowd, or else the oldest.
    var nextToGo: Turn? {
      let largest = crowds.lazy.compactMap { byAddress[$0] }.max { ($0.count, $1[0]) < ($1.count, $0[0]) }
      return (largest ?? all).first
    }

    mutating func append(_ turn: Turn, from address: String) {
      all.append(turn)
      byAddress[address, default: []].append(turn)
      if byAddress[address]?.count == Self.crowd + 1 { crowds.insert(address) }
    }

    mutating func remove(_ turn: Turn, from address: String) {
      Self.remove(turn, from: &all)
      Self.remove(turn, from: &byAddress[address, default: []])
      let left = byAddress[address]?.count
      if left == Self.crowd { crowds.remove(address) }
      if left == 0 { byAddress[address] = nil }
    }

    private static func remove(_ turn: Turn, from sorted: inout [Turn]) {
      var (low, high) = (0, sorted.count - 1)
      while low < high {
        let middle = (low + high) / 2
        if sorted[middle] < turn { low = middle + 1 } else { high = middle }
      }
      sorted.remove(at: low)
    }
  }

  /// One owner may reach a port's maximum alone. Owners with fewer than this may then still go beyond it.
  private static let fewConnections = 64

  /// An HTTP connection takes about 48 KiB once it has made a request. Requests and streams may each take a quarter of the memory.
  private static let memoryForHTTPConnection = 4 * (48 << 10)

  package let capacity: Int
  private let mostHTTPConnections: Int
  /// Active connections leave this many slots, so that a new connection has time for its handshake.
  private let waitingLimit: Int
  /// The other ports leave this many slots to each port.
  private let portReserve: Int
  private var entries: [Int: Entry] = [:]
  private var waiters: [Turn: Int] = [:]
  private var queues: [Port: Queue] = [:]
  private var activeByPort: [Port: Int] = [:]
  private var activeByOwner: [Owner: Int] = [:]
  private var lastTurn: Turn = 0

  /// - Parameter memoryBytes: the limit of the process, if it has one.
  package init(capacity: Int, memoryBytes: Int? = nil) {
    self.capacity = capacity
    mostHTTPConnections = (memoryBytes ?? .max) / Self.memoryForHTTPConnection
    waitingLimit = min(max(capacity / 8, 1), 1_024)
    portReserve = min(capacity / 20, 256)
  }

  private func maximum(on port: Port) -> Int {
    port == .http || port == .streams ? min(port.maximum, mostHTTPConnections) : port.maximum
  }

  package func contains(_ id: Int) -> Bool { entries[id] != nil }

  /// nil unless the connection is active.
  func owner(of id: Int) -> Owner? {
    if case .active(_, let owner) = entries[id]?.state { owner } else { nil }
  }

  package func waiting(on port: Port) -> Int { queues[port]?.all.count ?? 0 }

  package func active(on port: Port) -> Int { activeByPort[port] ?? 0 }

  /// The active connections of the owner that has the most.
  package var mostOfOneOwner: Int { activeByOwner.values.max() ?? 0 }

  /// Adds a connection that was just accepted.
  ///
  /// - Returns: its number, and the connection that has left the table for it and must be closed.
  package mutating func open(on port: Port, from address: String) -> (id: Int, displaced: (id: Int, port: Port)?) {
    let displaced = crowdedPort(for: port).flatMap { port in
      queues[port]?.nextToGo.flatMap { waiters[$0] }.map { (id: $0, port: port) }
    }
    if let displaced { close(displaced.id) }
    let id = lastTurn + 1
    wait(id, on: port, from: address)
    return (id, displaced)
  }

  /// Makes a connection active. One that is refused waits, even if it was active before.
  package mutating func activate(_ id: Int, on port: Port, for owner: Owner) throws(Refusal) {
    rest(id)
    guard let entry = entries[id] else { return }
    let held = activeByOwner[owner] ?? 0
    let allowance = held < Self.fewConnections ? waitingLimit / 2 : 0
    guard active(on: port) < maximum(on: port) + allowance else {
      throw maximum(on: port) < port.maximum ? .noMemory(port) : .portIsAtMaximum(port)
    }
    let free = Port.allCases.reduce(capacity - waitingLimit) {
      $0 - max(active(on: $1), $1 == port ? 0 : portReserve)
    }
    guard free > 0 else { throw .noDescriptors(port) }
    guard TeamShare.allowsMore(held: held, free: free) else { throw .overShare(owner, held: held) }
    uncount(entry)
    entries[id]?.state = .active(port, owner)
    activeByPort[port, default: 0] += 1
    activeByOwner[owner] = held + 1
  }

  /// Lets an active connection wait again, as the youngest.
  package mutating func rest(_ id: Int) {
    guard let entry = entries[id], case .active = entry.state else { return }
    uncount(entry)
    wait(id, on: entry.port, from: entry.address)
  }

  /// Lets a waiting connection wait for another address, as the youngest.
  mutating func move(_ id: Int, to address: String) {
    guard let entry = entries[id], case .waiting = entry.state else { return }
    uncount(entry)
    wait(id, on: entry.port, from: address)
  }

  package mutating func close(_ id: Int) {
    if let entry = entries.removeValue(forKey: id) { uncount(entry) }
  }

  /// The port that must give up a waiting connection before `port` gets another; nil if none has to.
  private func crowdedPort(for port: Port) -> Port? {
    if waiting(on: port) + active(on: port) >= maximum(on: port) + waitingLimit { return port }
    guard entries.count >= capacity else { return nil }
    return Port.listening.max { waiting(on: $0) < waiting(on: $1) }
  }

  private mutating func wait(_ id: Int, on port: Port, from address: String) {
    lastTurn += 1
    entries[id] = Entry(port: port, address: address, state: .waiting(since: lastTurn))
    waiters[lastTurn] = id
    queues[port, default: Queue()].append(lastTurn, from: address)
  }

  private mutating func uncount(_ entry: Entry) {
    switch entry.state {
    case .waiting(let turn):
      waiters[turn] = nil
      queues[entry.port]?.remove(turn, from: entry.address)
    case .active(let port, let owner):
      activeByPort[port, default: 0] -= 1
      activeByOwner[owner] = activeByOwner[owner].flatMap { $0 > 1 ? $0 - 1 : nil }
    }
  }
}
