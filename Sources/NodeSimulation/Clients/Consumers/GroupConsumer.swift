import KafkaProtocol
import NIOCore

/// A member of a group. It joins, reads its partitions and commits; some leave or vanish, and another member takes over.
final class GroupConsumer {
  private static let sessionTimeout: Int32 = 1200
  private static let rebalanceTimeout: Int32 = 800
  /// A new group waits a second for more members, and again for each one that comes.
  private static let longestWait = TimeAmount.seconds(2)
  private static let assignor = "random"

  private let context: ClientContext
  private let client: KafkaClient
  private let fetcher: PartitionFetcher
  private let group: String
  /// Of a static member.
  private let instance: String?
  private var member = ""
  private var generation: Int32 = -1
  private var committed: [PartitionKey: Int64] = [:]

  init(group: String, instance: String?, _ context: ClientContext) {
    (self.group, self.instance, self.context) = (group, instance, context)
    client = KafkaClient("member", context, coordinated: (.group, group))
    fetcher = PartitionFetcher(client)
  }

  // MARK: Joining

  func start() {
    var request = JoinGroupRequest.with { ($0.group, $0.member, $0.instance) = (group, member, instance) }
    request.sessionTimeoutMilliseconds = Self.sessionTimeout
    request.rebalanceTimeoutMilliseconds = Self.rebalanceTimeout
    (request.protocolType, request.protocols) = (
      "consumer", [GroupProtocol(Self.assignor, metadata: Self.subscription)]
    )
    client.send(request, to: .coordinator, wait: Self.longestWait) { [self] response in
      guard let response, response.error == .none || response.error == .memberIDRequired else {
        return rejoin(after: response?.error, .joinGroup)
      }
      (member, generation) = (response.member, response.generation)
      if response.error == .none { sync(response) } else { start() }
    }
  }

  /// Version 0 of a consumer's metadata.
  private static var subscription: ByteBuffer {
    var bytes = ByteBuffer()
    bytes.writeMultipleIntegers(Int16(0), Int32(WorkloadTopic.allCases.count))
    for topic in WorkloadTopic.allCases {
      bytes.writeInteger(Int16(topic.rawValue.utf8.count))
      bytes.writeString(topic.rawValue)
    }
    return bytes
  }

  private func sync(_ joined: JoinGroupRequest.Response) {
    var request = SyncGroupRequest.with { ($0.group, $0.member, $0.instance) = (group, member, instance) }
    request.generation = generation
    if joined.leader == member, !joined.skipsAssignment {
      // An assignment is a byte for each partition: its index among all partitions.
      request.assignments = joined.members.map { SyncGroupRequest.Assignment($0.id, ByteBuffer()) }
      for index in context.records.partitions.indices {
        request.assignments[context.world.random(below: joined.members.count)].bytes.writeInteger(UInt8(index))
      }
      if joined.members.count > 1 { context.world.cover("a group has several members") }
    }
    client.send(request, to: .coordinator, wait: Self.longestWait) { [self] response in
      guard let response, response.error == .none else { return rejoin(after: response?.error, .syncGroup) }
      let partitions = response.assignment.readableBytesView.map { context.records.partitions[Int($0)] }
      client.note("owns \(partitions) in generation \(generation) as \(member)")
      for partition in partitions {
        // A static member keeps its partitions under a new member ID.
        context.groups.assigned(
          .init(group: group, partition: partition), to: instance ?? member, generation: generation)
      }
      client.fetchOffsets(of: group, in: partitions) { [self] offsets in
        committed = offsets
        fetcher.assign(partitions, positions: offsets)
        consume()
      }
    }
  }

  /// - Parameter error: nil if no answer came.
  private func rejoin(after error: KafkaErrorCode?, _ api: KafkaAPI) {
    switch error {
    case .unknownMemberID?, .fencedInstanceID?:
      context.world.cover("a member is removed from its group")
      member = ""
    case .rebalanceInProgress?, .illegalGeneration?, nil: break
    case let error?: if !error.isTransient { client.unexpected(error, from: api) }
    }
    client.backOff(then: start)
  }

  // MARK: Consuming

  private func consume() {
    fetcher.poll { [self] in
      let moved = fetcher.partitions.filter { fetcher.positions[$0] != committed[$0] }
      guard !moved.isEmpty else { return heartbeat() }
      // A member that stalls commits after the group has gone on without it.
      let stalls = !context.isFinishing && context.oneIn(10)
      let delay = stalls ? context.milliseconds(0...Int(Self.sessionTimeout) * 3 / 2) : .zero
      context.world.schedule(in: delay) { self.commit(moved) }
    }
  }

  private func commit(_ partitions: [PartitionKey]) {
    var request = OffsetCommitRequest.with { ($0.group, $0.member, $0.instance) = (group, member, instance) }
    var numbers: [PartitionKey: Int] = [:]
    request.generation = generation
    request.topics = partitions.listing { key in
      let offset = fetcher.positions[key] ?? 0
      let number = context.groups.makeCommit(
        .init(group: group, partition: key), offset: offset, generation: generation)
      numbers[key] = number
      client.note("commits offset \(offset) of \(key) as commit \(number)")
      return .with { ($0.index, $0.offset, $0.metadata) = (key.index, offset, "\(number)") }
    }
    client.send(request, to: .coordinator) { [self] response in
      for topic in response?.topics ?? [] {
        for outcome in topic.partitions where !outcome.error.isTransient {
          let key = PartitionKey(topic: topic.name, index: outcome.index)
          guard let number = numbers[key] else { continue }
          if outcome.error == .none {
            context.world.cover("a member commits offsets")
            context.groups.acknowledged(number)
            committed[key] = fetcher.positions[key]
          } else {
            context.world.cover("a commit of offsets is refused")
            context.groups.refused(number)
          }
        }
      }
      heartbeat()
    }
  }

  private func heartbeat() {
    var request = HeartbeatRequest.with { ($0.group, $0.member, $0.instance) = (group, member, instance) }
    request.generation = generation
    client.retry(request, to: .coordinator) { [self] _, error, _ in
      guard error == .none else { return rejoin(after: error, .heartbeat) }
      guard !context.isFinishing else { return leave() }
      guard context.oneIn(12) else { return context.pause(then: consume) }
      GroupConsumer(group: group, instance: instance, context).start()
      if instance == nil, context.oneIn(2) { leave() } else { client.close() }
    }
  }

  private func leave() {
    let leaving = LeaveGroupRequest.Member.with { ($0.id, $0.instance) = (member, instance) }
    client.send(LeaveGroupRequest.with { ($0.group, $0.members) = (group, [leaving]) }, to: .coordinator) { _ in
      self.client.close()
    }
  }
}
