/// A query of this node's own that answers are taken for.
struct OwnQuery: Hashable, Sendable {
  let time: LamportTime
  let id: UInt32
  let end: GossipInstant
}

/// Handling of messages from other members. Each is forwarded once, as the bytes that were received.
extension SerfLayer {
  static let maximumOwnQueries = 64

  mutating func receive(_ bytes: [UInt8]) {
    guard let message = SerfCoding.decode(bytes) else {
      counters.malformed += 1
      return
    }
    let raw = MemberlistMessage.user(bytes)
    let size = MessageBytes.count(of: raw)
    switch message {
    case .join(let intent): if hear(intent) { intentQueue.add(raw, bytes: size) }
    case .leave(let intent): if hear(intent) { intentQueue.add(raw, bytes: size) }
    case .userEvent(let event): if hear(event) { eventQueue.add(raw, bytes: size) }
    case .query(let query): if hear(query) { queryQueue.add(raw, bytes: size) }
    case .queryResponse(let response): take(response)
    case .other(SerfType.relay.rawValue, let body): relay(body)
    case .other: break
    }
  }

  // MARK: Events

  private mutating func hear(_ event: UserEvent) -> Bool {
    let bytes = event.name.utf8.count + event.payload.count
    guard LamportClock.isPlausible(event.time), bytes <= WireLimits.eventBytes else {
      counters.malformed += 1
      return false
    }
    eventClock.witness(event.time)
    guard isNew(events.hear(event, bytes: bytes, time: event.time, clock: eventClock.time)) else { return false }
    actions.append(.userEvent(event))
    return true
  }

  /// One that came with a state has spread, and is not passed on.
  mutating func hearAgain(_ event: UserEvent) { _ = hear(event) }

  private mutating func isNew<Message>(_ novelty: RecentMessages<Message>.Novelty) -> Bool {
    switch novelty {
    case .new: return true
    case .known, .old: counters.repeated += 1
    case .noSpace: counters.overflows += 1
    }
    return false
  }

  mutating func fire(name: String, payload: [UInt8], coalesces: Bool) {
    let event = UserEvent(time: eventClock.time, name: name, payload: payload, coalesces: coalesces)
    let message = SerfCoding.message(.userEvent(event))
    let bytes = MessageBytes.count(of: message)
    guard bytes <= settings.maximumUserEventBytes else {
      actions.append(.refused(.userEventTooLong(bytes: bytes, maximum: settings.maximumUserEventBytes)))
      return
    }
    eventClock.increment()
    if hear(event) { eventQueue.add(message, bytes: bytes) }
  }

  // MARK: Queries

  private mutating func hear(_ query: Query) -> Bool {
    guard LamportClock.isPlausible(query.time) else {
      counters.malformed += 1
      return false
    }
    queryClock.witness(query.time)
    guard isNew(queries.hear(query.id, bytes: 0, time: query.time, clock: queryClock.time)) else { return false }
    let isPassedOn = !query.flags.contains(.isNotPassedOn)
    guard QueryFilter.all(query.filters, admit: name) else { return isPassedOn }
    if query.flags.contains(.acknowledges) { respond(to: query, flags: QueryResponse.acknowledgement, payload: []) }
    if query.name == ConflictQuery.name { answerConflict(query) } else { actions.append(.query(query)) }
    return isPassedOn
  }

  /// Two nodes have one name, and one of them asks where the others know it to be: it ends unless most name its own
  /// address. No answer counts against it, so that members who say nothing end every agent that asks.
  private mutating func answerConflict(_ query: Query) {
    guard let member = ConflictQuery.member(in: query.payload), member != name else { return }
    answer(query, payload: ConflictQuery.answer(view(of: member)))
  }

  mutating func ask(_ request: QueryRequest, from source: GossipAddress, id: UInt32) {
    ownQueries.removeAll { $0.end <= now }
    guard ownQueries.count < Self.maximumOwnQueries else {
      actions.append(.refused(.tooManyQueries(maximum: Self.maximumOwnQueries)))
      return
    }
    let query = Query(
      time: queryClock.time, id: id, source: source, sourceName: name, filters: request.filters,
      flags: request.wantsAcknowledgements ? .acknowledges : [], relayFactor: 0,
      timeout: UInt64(clamping: Int64(max(request.timeout, .zero) / .nanoseconds(1))), name: request.name,
      payload: request.payload)
    let message = SerfCoding.message(.query(query))
    let bytes = MessageBytes.count(of: message)
    guard bytes <= settings.maximumQueryBytes else {
      actions.append(.refused(.queryTooLong(bytes: bytes, maximum: settings.maximumQueryBytes)))
      return
    }
    queryClock.increment()
    ownQueries.append(OwnQuery(time: query.time, id: id, end: now + request.timeout))
    if hear(query) { queryQueue.add(message, bytes: bytes) }
  }

  mutating func answer(_ query: Query, payload: [UInt8]) {
    respond(to: query, flags: 0, payload: payload)
  }

  /// To the asker alone, or to this node itself.
  private mutating func respond(to query: Query, flags: UInt32, payload: [UInt8]) {
    let response = QueryResponse(time: query.time, id: query.id, from: name, flags: flags, payload: payload)
    if query.sourceName == name { return take(response) }
    let message = SerfCoding.message(.queryResponse(response))
    let bytes = MessageBytes.count(of: message)
    guard bytes <= settings.maximumAnswerBytes else {
      actions.append(.refused(.answerTooLong(bytes: bytes, maximum: settings.maximumAnswerBytes)))
      return
    }
    guard query.source.isUsable else {
      counters.malformed += 1
      return
    }
    actions.append(.send([message], to: GossipDestination(address: query.source, name: query.sourceName)))
  }

  /// Whoever answers a query may send its answer over others, too, should the direct way be broken. It is passed on to
  /// members only: a stranger could else have bytes of its choice sent anywhere.
  private mutating func relay(_ body: [UInt8]) {
    guard let (address, message) = try? SerfCodec.decode(relay: body),
      members.values.contains(where: { !$0.isGone && $0.address == address })
    else {
      counters.malformed += 1
      return
    }
    actions.append(.send([.user(message)], to: GossipDestination(address: address)))
  }

  private mutating func take(_ response: QueryResponse) {
    let isAwaited = ownQueries.contains { $0.time == response.time && $0.id == response.id && $0.end > now }
    if isAwaited { actions.append(.queryAnswered(response)) }
  }
}

extension QueryResponse {
  /// The bit in ``flags`` that acknowledges receipt of the query.
  static let acknowledgement: UInt32 = 1
}

/// Whom a query asks (Serf's `query.go`): its first byte is the kind.
enum QueryFilter {
  private static let names: UInt8 = 0

  /// Whether all filters let a member of that name through. One by tags is a regular expression, which a stranger may
  /// make as costly as it likes: like one that Serf does not know, it lets nobody through.
  static func all(_ filters: [[UInt8]], admit name: MemberName) -> Bool {
    filters.allSatisfy { admits($0, name) }
  }

  private static func admits(_ filter: [UInt8], _ name: MemberName) -> Bool {
    guard filter.first == names else { return false }
    var reader = MessagePackReader(filter)
    do {
      try reader.skip(1)
      for _ in 0..<(try reader.arrayCount(limit: WireLimits.members)) where try reader.memberName() == name {
        return true
      }
    } catch {
      return false
    }
    return false
  }
}

/// The part of the wire formats that the core needs: Serf's payloads inside memberlist's messages.
enum SerfCoding {
  static func message(_ message: SerfMessage) -> MemberlistMessage { .user(SerfCodec.encode(message)) }

  static func decode(_ bytes: [UInt8]) -> SerfMessage? { try? SerfCodec.decode(bytes) }

  static func encode(_ state: SerfState) -> [UInt8] { SerfCodec.encode(state) }

  static func encode(_ coordinate: NetworkCoordinate) -> [UInt8] { SerfCodec.encode(coordinate) }

  static func decodeCoordinate(_ bytes: [UInt8]) -> NetworkCoordinate? { try? SerfCodec.decode(coordinate: bytes) }

  static func decodeState(_ bytes: [UInt8]) -> SerfState? { try? SerfCodec.decodeState(bytes) }
}

enum MessageBytes {
  /// Returns the encoded size of a message in a packet.
  static func count(of message: MemberlistMessage) -> Int {
    if case .user(let bytes) = message { return bytes.count + 1 }
    return MemberlistCodec.encode(message).count
  }
}
