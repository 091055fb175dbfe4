import KafkaProtocol
import NIOCore
import PlantedFaults

/// Spreads the consumers of a busy leader, so that all members send about as many copies of the records, and recalls them. It is a value.
///
/// A consumer that waits for a silent follower hears only from members that it is fetching from. So it always has partitions at two
/// members: one half goes to a follower, and once it reads there, the other half may go to another.
///
/// A *reader* is a connection to the leader. Followers see other connections, so they count those of each *client*, which is a user,
/// a host and a client ID. All readers of a client are recalled together.
struct ReaderPlacement {
  typealias Key = FetchSession.State.Key

  enum Cause: String {
    /// The leader has room again.
    case room
    /// A follower does not answer, or the client does not read from it, or only slowly.
    case silence
    /// Java came back unasked: the follower has refused it, or its five minutes there are over.
    case returned
  }

  struct Recall: Equatable {
    var client: String
    var cause: Cause
    var follower: Int32?
  }

  /// The answer to a Fetch, if it is not records.
  enum Order: Equatable {
    case send(Set<Key>, to: Int32)
    case recall(Set<Key>)
    /// See ``Rehearsal``.
    case rehearse
  }

  /// The members as they are for one reader.
  struct Members {
    /// They keep up, answer roll calls, and may be used by the reader.
    var followers: [Int32]
    /// The leader sends so many copies without any consumer.
    var replicatedCopies: Int
    /// The same for each follower.
    var fedCopies: [Int32: Int] = [:]
  }

  private struct Half {
    var follower: Int32
    var partitions: Set<Key>
    /// The reader was last told to go there at this time.
    var sentAt: NIODeadline
  }

  private struct Reader {
    let client: String
    let method: RecallMethod
    /// It counts once it has read so many more.
    var unnoticedBytes: Int
    var pulse = FetchPulse()
    var halves: [Half] = []
    /// These partitions are recalled, and have not come back yet.
    var missing: Set<Key> = []
    var remainingCalls = 0
    var nextCall = NIODeadline.distantPast
    var nextMove = NIODeadline.distantPast

    var halvesAtLeader: Int { unnoticedBytes <= 0 ? 2 - halves.count : 0 }
    var partitionCount: Int { halves.reduce(missing.count) { $0 + $1.partitions.count } }
  }

  /// A client's connections to one follower.
  private struct Attendance {
    var expected: Int32 = 0
    /// The follower last had exactly the expected ones at this time.
    var confirmedAt: NIODeadline
    var deadline: NIODeadline
  }

  private struct Client {
    var attendance: [Int32: Attendance] = [:]
    var recalledAt: NIODeadline?
    /// After a recall it is not moved before this time.
    var staysUntil = NIODeadline.distantPast
    var stay = shortestStay
  }

  /// librdkafka warns of moves that are closer together. A stay doubles each time that a move fails within it.
  private static let shortestStay = TimeAmount.minutes(1)
  private static let longestStay = TimeAmount.hours(1)
  /// A half that has come back alone stays this long, so it is served even if every follower refuses it.
  private static let stayOfHalf = TimeAmount.seconds(10)
  /// This is time for a client to connect and log in.
  private static let patience = TimeAmount.seconds(3)
  /// A client whose attendance is unconfirmed for this long gets no further move, which would put off its recall.
  private static let doubt = TimeAmount.milliseconds(1500)
  /// A client has given up on a silent follower by itself after this time.
  private static let longestRecall = TimeAmount.minutes(1)
  /// An order is repeated at most this often. A sound follower has sent a reader back by then, so the leader calls only
  /// for the rest.
  private static let callInterval = TimeAmount.seconds(1)
  /// Partitions that a reader has paused or lost in a rebalance never come back.
  private static let maximumCalls = 3
  /// These keep a roll call under 256 KiB, and the sets of partitions under 32 MiB. Further consumers stay with the leader.
  static let maximumClients = 500
  private static let maximumPartitions = 1 << 18

  /// A consumer counts from this many bytes on. Moving a quieter one would only delay its records.
  private let noticeableBytes: Int
  private var readers: [Int: Reader] = [:]
  /// Has only clients that were moved lately.
  private var clients: [String: Client] = [:]
  private var halvesAtLeader = 0
  private var halvesAtFollowers: [Int32: Int] = [:]
  private var partitionCount = 0
  private var returned: [String: Int32] = [:]
  private var rehearsals: [String: Rehearsal] = [:]

  /// - Parameter busyBytes: see ``LeaderLoad``.
  init(busyBytes: Int) { noticeableBytes = busyBytes / 8 }

  /// Whether any client is at a follower, or on its way back.
  var isActive: Bool { clients.values.contains { !$0.attendance.isEmpty || $0.recalledAt != nil } }

  func hasSentAway(_ connection: Int) -> Bool {
    readers[connection].map { !$0.halves.isEmpty || !$0.missing.isEmpty } ?? false
  }

  func isRecalled(_ client: String) -> Bool { clients[client]?.recalledAt != nil }

  // MARK: Readers

  mutating func noteFetch(of client: String, method: RecallMethod, on connection: Int) {
    readers[connection, default: Reader(client: client, method: method, unnoticedBytes: noticeableBytes)].pulse.answer =
      nil
  }

  mutating func noteAnswer(_ answer: FetchPulse.Answer, on connection: Int) {
    update(connection) {
      $0.unnoticedBytes -= answer.bytes
      $0.pulse.answer = answer
    }
  }

  mutating func noteMetadata(of client: String, from member: Int32) { rehearsals[client]?.noteMetadata(from: member) }

  mutating func remove(_ connection: Int) {
    guard let reader = readers.removeValue(forKey: connection) else { return }
    count(reader, times: -1)
    if rehearsals[reader.client]?.connection == connection { rehearsals[reader.client] = nil }
    for half in reader.halves { clients[reader.client]?.attendance[half.follower]?.expected -= 1 }
  }

  private mutating func update(_ connection: Int, _ change: (inout Reader) -> Void) {
    guard var reader = readers[connection] else { return }
    count(reader, times: -1)
    change(&reader)
    count(reader, times: 1)
    readers[connection] = reader
  }

  private mutating func count(_ reader: Reader, times: Int) {
    halvesAtLeader += times * reader.halvesAtLeader
    partitionCount += times * reader.partitionCount
    for half in reader.halves { halvesAtFollowers[half.follower, default: 0] += times }
  }

  // MARK: Moving

  func mayMove(_ connection: Int, at now: NIODeadline) -> Bool {
    guard let reader = readers[connection], reader.halvesAtLeader > 0, now >= reader.nextMove else { return false }
    // Java is safer at two followers than at one, even if there is doubt.
    if reader.method.needsMetadata, !reader.halves.isEmpty { return true }
    if let rehearsal = rehearsals[reader.client], rehearsal.isWaiting || rehearsal.connection != connection {
      return false
    }
    guard let client = clients[reader.client] else { return clients.count < Self.maximumClients }
    guard !client.attendance.isEmpty else { return client.recalledAt == nil && now >= client.staysUntil }
    return client.attendance.values.allSatisfy { now < $0.confirmedAt + Self.doubt }
      && reader.halves.allSatisfy { hasArrived($0, of: reader) }
  }

  private func hasArrived(_ half: Half, of reader: Reader) -> Bool {
    clients[reader.client]?.attendance[half.follower].map { $0.confirmedAt > half.sentAt } ?? false
  }

  /// - Parameter partitions: returns all that the reader is fetching here.
  /// - Returns: nil: it stays.
  mutating func place(_ connection: Int, among members: Members, at now: NIODeadline, partitions: () -> [Key]) -> Order?
  {
    guard mayMove(connection, at: now), let reader = readers[connection], let follower = choose(for: reader, members)
    else { return nil }
    let all = partitions()
    // Every second one, so that both halves have their share of a busy topic.
    let moved = Set(reader.halves.isEmpty ? stride(from: 1, to: all.count, by: 2).map { all[$0] } : all)
    guard !moved.isEmpty, partitionCount + moved.count <= Self.maximumPartitions else { return nil }
    if reader.method.needsMetadata, reader.halves.isEmpty {
      guard rehearsals[reader.client]?.hasPassed == true else {
        rehearsals[reader.client, default: Rehearsal(connection: connection)].noteProvoked(at: now)
        return .rehearse
      }
      rehearsals[reader.client] = nil
    }
    update(connection) { $0.halves.append(Half(follower: follower, partitions: moved, sentAt: now)) }
    var client = clients[reader.client] ?? Client()
    if client.attendance.isEmpty { client.staysUntil = now + client.stay }
    client.attendance[follower, default: Attendance(confirmedAt: now, deadline: now)].expected += 1
    client.attendance[follower]?.deadline = now + Self.patience
    clients[reader.client] = client
    return .send(moved, to: follower)
  }

  private func choose(for reader: Reader, _ members: Members) -> Int32? {
    let halves = halvesAtFollowers.merging(members.fedCopies.mapValues { 2 * $0 }, uniquingKeysWith: +)
    let others = members.followers.filter { $0 != reader.halves.first?.follower }
    guard let follower = others.min(by: { halves[$0, default: 0] < halves[$1, default: 0] }) else { return nil }
    if reader.method.needsMetadata {
      // If the first follower has failed on the way, the recall needs the second one all the same.
      if let half = reader.halves.first {
        return hasArrived(half, of: reader) || !members.followers.contains(half.follower) ? follower : nil
      }
      guard others.count > 1 else { return nil }
    }
    // The share of a member that lags for a moment must not go to the others.
    let count = members.fedCopies.values.reduce(members.replicatedCopies + 1, +)
    let own = 2 * members.replicatedCopies + halvesAtLeader
    let theirs = halves[follower, default: 0]
    return theirs + 1 < own && theirs * count < halves.values.reduce(own, +) ? follower : nil
  }

  /// Takes in the partitions for which a reader that ``hasSentAway(_:)`` asks the leader.
  mutating func order(for connection: Int, fetching partitions: [Key], at now: NIODeadline) -> Order? {
    guard let reader = readers[connection] else { return nil }
    for (index, half) in reader.halves.enumerated().reversed()
    where partitions.contains(where: half.partitions.contains) {
      // Java comes back without a pause if the follower refuses it, so the leader serves it between two attempts.
      guard hasArrived(half, of: reader) else {
        guard now >= half.sentAt + Self.callInterval else { continue }
        update(connection) { $0.halves[index].sentAt = now }
        return .send(half.partitions, to: half.follower)
      }
      if reader.method.needsMetadata {
        returned[reader.client] = half.follower
        update(connection) { $0.halves[index].partitions.subtract(partitions) }
      } else {
        takeBack(halfAt: index, of: connection, at: now)
      }
    }
    var order: Order?
    update(connection) { reader in
      reader.missing.subtract(partitions)
      guard !reader.missing.isEmpty, now >= reader.nextCall else { return }
      guard reader.remainingCalls > 0 else { return reader.missing = [] }
      reader.remainingCalls -= 1
      reader.nextCall = now + Self.callInterval
      order = .recall(reader.missing)
    }
    return order
  }

  // MARK: Recalling

  /// Calls for the rest of one half. Recalling the whole client would fill the link that its moves have relieved.
  private mutating func takeBack(halfAt index: Int, of connection: Int, at now: NIODeadline) {
    guard let reader = readers[connection] else { return }
    let follower = reader.halves[index].follower
    clients[reader.client]?.attendance[follower]?.expected -= 1
    clients[reader.client]?.attendance[follower]?.deadline = now + Self.patience
    update(connection) {
      $0.missing.formUnion($0.halves.remove(at: index).partitions)
      $0.remainingCalls = Self.maximumCalls
      $0.nextCall = now
      $0.nextMove = now + Self.stayOfHalf
    }
  }

  /// - Parameter capacity: see ``LeaderLoad/capacity``.
  func rollCall(for follower: Int32, capacity: Int) -> RollCall {
    RollCall(
      clients: clients.filter { $0.value.attendance[follower] != nil }.keys.sorted().map { Text($0) },
      recalled: clients.keys.filter(isRecalled).sorted().map { Text($0) },
      leastBytesPerSecond: Int64(share(of: capacity)))
  }

  /// Returns the rate that each half would get if all were at the leader.
  private func share(of capacity: Int) -> Int { capacity / max(1, halvesAtFollowers.values.reduce(halvesAtLeader, +)) }

  mutating func note(_ response: RollCall.Response, to call: RollCall, from follower: Int32, at now: NIODeadline) {
    for client in response.askedForMetadata { noteMetadata(of: client.value, from: follower) }
    for (client, count) in zip(call.clients, response.connections) {
      // With more than expected, a consumer has lost its connection to the leader, which can no longer call it.
      guard clients[client.value]?.attendance[follower]?.expected == count.value else { continue }
      clients[client.value]?.attendance[follower] =
        count.value == 0 ? nil : Attendance(expected: count.value, confirmedAt: now, deadline: now + Self.patience)
    }
  }

  /// Returns the size of the leader's own answers that are on their way.
  func bytesInFlight(capacity: Int, at now: NIODeadline) -> Int {
    let rate = share(of: capacity)
    return readers.values.reduce(0) { $0 + ($1.pulse.bytesInFlight(leastBytesPerSecond: rate, at: now) ?? 0) }
  }

  /// Begins and ends recalls. Call it several times a second.
  ///
  /// - Parameter isCrowded: the leader's own link may be holding up moves and roll calls, which doubles its patience.
  /// - Returns: those that have begun.
  mutating func review(isBusy: Bool, isCrowded: Bool, capacity: Int, at now: NIODeadline) -> [Recall] {
    rehearsals = rehearsals.filter { now < $0.value.end }
    guard !clients.isEmpty, !PlantedNodeFault.movedConsumersStay.isPlanted else { return [] }
    let connections = Dictionary(grouping: readers.keys.filter(hasSentAway)) { readers[$0]?.client }
    let returned = exchange(&returned, with: [:])
    let grace = isCrowded ? Self.patience : .zero
    var recalls: [Recall] = []
    for (name, client) in clients.sorted(by: { $0.key < $1.key }) {
      let away = connections[name] ?? []
      if let start = client.recalledAt {
        guard now >= start + (away.isEmpty ? Self.patience : Self.longestRecall) else { continue }
        for connection in away { update(connection) { $0.missing = [] } }
        clients[name]?.recalledAt = nil
      } else if client.attendance.isEmpty {
        if now >= client.staysUntil + client.stay { clients[name] = nil }
      } else if let follower = returned[name] {
        recalls.append(Recall(client: name, cause: .returned, follower: follower))
      } else if let follower = client.attendance.filter({ now >= $0.value.deadline + grace }).keys.min() {
        recalls.append(Recall(client: name, cause: .silence, follower: follower))
      } else if away.contains(where: { dependsOnOneFollower($0, capacity: capacity, at: now) }) {
        recalls.append(Recall(client: name, cause: .silence))
      } else if !isBusy {
        recalls.append(Recall(client: name, cause: .room))
      }
    }
    for recall in recalls { begin(recall, of: connections[recall.client] ?? [], at: now) }
    return recalls
  }

  /// A rebalance may take away the half that has stayed with the leader.
  private func dependsOnOneFollower(_ connection: Int, capacity: Int, at now: NIODeadline) -> Bool {
    guard let reader = readers[connection], reader.halves.count == 1 else { return false }
    return reader.pulse.bytesInFlight(leastBytesPerSecond: share(of: capacity) / 2, at: now - Self.patience) == nil
  }

  private mutating func begin(_ recall: Recall, of connections: [Int], at now: NIODeadline) {
    guard var client = clients[recall.client] else { return }
    let hasFailed = recall.cause != .room && now < client.staysUntil
    client.stay = hasFailed ? min(client.stay * 2, Self.longestStay) : Self.shortestStay
    client.attendance = [:]
    client.recalledAt = now
    clients[recall.client] = client
    for connection in connections {
      update(connection) { reader in
        reader.missing = Set(exchange(&reader.halves, with: []).flatMap(\.partitions))
        reader.remainingCalls = Self.maximumCalls
        reader.nextCall = now + Self.callInterval
      }
    }
  }
}
