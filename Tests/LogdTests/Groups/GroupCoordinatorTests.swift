import KafkaProtocol
import LogFormat
import Logging
import NIOCore
import ReplicatedState
import Synchronization
import TestSupport
import Testing

@testable import Broker
@testable import GroupProtocols
@testable import Logd
@testable import ReplicaInterface
@testable import Replication

/// The coordinator on a real log, which has the topics `orders` and `audits` with 200 partitions each.
@Suite(.timeLimit(.minutes(5))) struct GroupCoordinatorTests {
  private final class Warnings: Sendable {
    let lines = Mutex<[Logger.Metadata]>([])
  }

  private struct Handler: LogHandler {
    let warnings: Warnings
    var metadata: Logger.Metadata = [:]
    var logLevel = Logger.Level.warning

    subscript(metadataKey key: String) -> Logger.Metadata.Value? {
      get { metadata[key] }
      set { metadata[key] = newValue }
    }

    func log(event: LogEvent) { warnings.lines.withLock { $0.append(event.metadata ?? [:]) } }
  }

  /// Another one on the same replica stands for the next leader: it knows only what the log has.
  private struct Leader: Sendable {
    let replica: Replica
    private let coordinator: NIOLoopBound<GroupCoordinator>
    private let warnings: Warnings

    init(_ replica: Replica) async throws {
      let warnings = Warnings()
      (self.replica, self.warnings) = (replica, warnings)
      coordinator = try await replica.eventLoop.submit {
        let logger = Logger(label: "test") { _ in Handler(warnings: warnings) }
        return NIOLoopBound(
          GroupCoordinator(
            log: replica, control: replica, scheduler: untimedScheduler(on: replica.eventLoop), logger: logger),
          eventLoop: replica.eventLoop)
      }.get()
      let readiness: GroupCoordinator.Readiness = try await ask { $0.prepare($1) }
      try #require(readiness == .ready)
    }

    var refusedTeams: [String] { warnings.lines.withLock { $0.map { "\($0["team"] ?? "")" } } }

    func ask<Answer: Sendable>(
      _ body: @escaping @Sendable (GroupCoordinator, @escaping @Sendable (Answer) -> Void) -> Void
    ) async throws -> Answer {
      let promise = replica.eventLoop.makePromise(of: Answer.self)
      replica.eventLoop.execute { body(coordinator.value) { promise.succeed($0) } }
      return try await promise.futureResult.get()
    }

    /// With 4 KiB of metadata for each partition; nil: they are in the log.
    func commit(
      _ group: String, by user: String, topic: String = "orders", partitions: Int = 200,
      in transaction: ProducerEpoch? = nil
    ) async throws -> GroupRefusal? {
      try await ask { coordinator, answer in
        var offsets: [PartitionNumber: CommittedOffset] = [:]
        for number in (0..<partitions).compactMap({ replica.topics?.number(of: $0, in: topic) }) {
          offsets[number] = .init(offset: 1, metadata: String(repeating: "m", count: 4096))
        }
        if let refusal = coordinator.admit(offsets, of: group, by: GroupClient(user: user)) { return answer(refusal) }
        func finish(_ result: Result<Command.Answer, Command.Failure>) {
          if case .failure(let error) = result { Issue.record(error) }
          replica.confirmEnd { _ in answer(nil) }
        }
        guard let transaction else { return coordinator.submit(.offsets(offsets), of: group, finish) }
        replica.submit(.transaction("t", .move(transaction, group: group, offsets)), completion: finish)
      }
    }

    func submit(_ command: Command) async throws -> Command.Answer {
      try await ask { _, answer in replica.submit(command, completion: answer) }.get()
    }

    @discardableResult
    func transact(_ request: TransactionRequest) async throws -> ProducerEpoch? {
      if case .producer(let producer) = try await submit(.transaction("t", request)) { producer } else { nil }
    }

    /// All in one turn.
    func join(
      _ group: String, members: [String] = [""], by user: String = "ann",
      _ offers: [ByteBuffer] = [ConsumerProtocol.subscription(to: ["orders"])]
    ) async throws -> [JoinGroupRequest.Response] {
      let promises = members.map { _ in replica.eventLoop.makePromise(of: JoinGroupRequest.Response.self) }
      replica.eventLoop.execute {
        for (member, promise) in zip(members, promises) {
          var request = JoinGroupRequest()
          (request.group, request.member, request.protocolType) = (group, member, "consumer")
          request.sessionTimeoutMilliseconds = 600_000
          request.protocols = offers.enumerated().map { GroupProtocol("p\($0)", metadata: $1) }
          coordinator.value.join(request, version: 3, client: GroupClient(user: user)) { promise.succeed($0) }
        }
      }
      return try await EventLoopFuture.whenAllSucceed(promises.map(\.futureResult), on: replica.eventLoop).get()
    }

    /// The leader's sync, which gives each member so many bytes.
    func assign(_ group: String, _ joined: [JoinGroupRequest.Response], bytes: Int = 1) async throws -> KafkaErrorCode {
      let leader = try #require(joined.first { !$0.members.isEmpty })
      let request = SyncGroupRequest.with {
        ($0.group, $0.member, $0.generation) = (group, leader.member, leader.generation)
        $0.assignments = leader.members.map { .init($0.id, ByteBuffer(repeating: 1, count: bytes)) }
      }
      return try await ask { coordinator, answer in coordinator.sync(request) { answer($0.error) } }
    }

    /// A member of the consumer protocol joins and leaves.
    func pass(through group: String) async throws {
      for epoch in [ConsumerGroupHeartbeatRequest.joinEpoch, ConsumerGroupHeartbeatRequest.leaveEpoch] {
        let request = ConsumerGroupHeartbeatRequest.with {
          ($0.group, $0.member, $0.epoch) = (group, "passing", epoch)
          ($0.topics, $0.owned, $0.rebalanceTimeoutMilliseconds) = ([Text("orders")], [], 600_000)
        }
        let error: KafkaErrorCode = try await ask { coordinator, answer in
          coordinator.heartbeat(request, matches: [], client: GroupClient(user: "ann")) { answer($0.error) }
        }
        try #require(error == .none)
      }
    }

    /// The answers to a member's heartbeat, commit and transactional commit.
    func verdicts(on joined: JoinGroupRequest.Response, in group: String) async throws -> [KafkaErrorCode] {
      try await ask { coordinator, answer in
        coordinator.prepare { _ in
          let member = GroupMember(id: joined.member, instance: nil, generation: joined.generation)
          let beat = HeartbeatRequest.with {
            ($0.group, $0.member, $0.generation) = (group, member.id, member.generation)
          }
          let commits = [false, true].map {
            coordinator.checkCommit(by: member, of: group, in: [], isTransactional: $0)
          }
          answer([coordinator.heartbeat(beat)] + commits)
        }
      }
    }

    /// - Returns: the topics in which the group has offsets then.
    func expire(_ group: String, afterDays days: Int) async throws -> [String] {
      let _: Bool = try await ask { coordinator, answer in
        coordinator.expire(
          by: Ages(at: Timestamp.now.advanced(by: .seconds(days * 86_400))), after: .seconds(7 * 86_400))
        // Any entry will do: once it is committed, so is all that expiry has proposed.
        replica.submit(.transaction("t", .start(current: nil, timeoutMilliseconds: 600_000, unusedID: 1))) { _ in
          replica.confirmEnd { _ in answer(true) }
        }
      }
      return try await ask { _, answer in
        let offsets = replica.groups?.groups[group]?.offsets ?? [:]
        answer(replica.topics?.names(of: offsets.keys).map(\.topic.rawValue) ?? [])
      }
    }
  }

  /// The tests that fill a share take the smallest `limits`, which are those of version 2.
  private func withLeader(limits: StateLimits? = nil, _ body: (Leader) async throws -> Void) async throws {
    try await ReplicaTests().withReplica(.init(maximumRecordBytes: 1 << 20, initialClusterVersion: .newest)) {
      replica in
      // A coordinator that is already running notices new limits only at its next count.
      if let limits {
        let done = replica.eventLoop.makePromise(of: Command.Answer.self)
        replica.eventLoop.execute { replica.submit(.limits(limits)) { done.completeWith($0.mapError { $0 }) } }
        _ = try await done.futureResult.get()
      }
      let leader = try await Leader(replica)
      for name in [try TopicName("orders"), try TopicName("audits")] {
        let id = replica.environment.randomTopicID()
        _ = try await leader.submit(.topic(.create(id: id, name: name, partitions: 200, settings: TopicSettings())))
      }
      try await body(leader)
    }
  }

  @Test func `A user's large commits stop only that user, also at the next leader, until a group is deleted`()
    async throws
  {
    try await withLeader(limits: .version2) { leader in
      for group in 0..<5 { #expect(try await (leader.commit("g\(group)", by: "ann") == nil) == (group < 3)) }
      #expect(leader.refusedTeams == ["user ann"])
      let next = try await Leader(leader.replica)
      #expect(try await next.commit("g3", by: "ann")?.label == "log_share")
      #expect(
        try await next.join("g3", [ByteBuffer(repeating: 0, count: 800_000)]).map(\.error) == [.groupMaxSizeReached])
      #expect(try await next.commit("g0", by: "ann") == nil)
      #expect(try await next.commit("bobs", by: "bob", partitions: 20) == nil)
      let _: Bool = try await next.ask { coordinator, answer in
        coordinator.submit(.delete, of: "g0") { _ in answer(true) }
      }
      try await eventually("the space is free") { try await next.commit("g3", by: "ann") == nil ? () : nil }
    }
  }

  @Test func `A new leader does other work while it loads large groups, and answers when it has all`() async throws {
    try await withLeader { leader in
      let (replica, count) = (leader.replica, 30)
      let id = replica.environment.randomTopicID()
      _ = try await leader.submit(
        .topic(.create(id: id, name: try TopicName("wide"), partitions: 10_000, settings: TopicSettings())))
      let request = ConsumerGroupHeartbeatRequest.with {
        ($0.group, $0.member, $0.epoch) = ("g0", "m", ConsumerGroupHeartbeatRequest.joinEpoch)
        ($0.topics, $0.owned, $0.rebalanceTimeoutMilliseconds) = ([Text("wide")], [], 600_000)
      }
      let change: GroupChange? = try await leader.ask { coordinator, answer in
        var group = AssignedGroup()
        _ = group.heartbeat(request, client: "", host: "", matches: [], coordinator.assigned.topics, now: .now())
        answer(group.takeChange())
      }
      for number in 0..<count { _ = try await leader.submit(.group("g\(number)", try #require(change))) }
      let loaded: [Int] = try await leader.ask { _, answer in
        let next = GroupCoordinator(
          log: replica, control: replica, scheduler: BusyScheduler(eventLoop: replica.eventLoop),
          logger: Logger(label: "test"))
        var counts: [Int] = []
        next.prepare { _ in counts.append(next.assigned.groups.count) }
        replica.confirmEnd { _ in
          counts.append(next.assigned.groups.count)
          next.prepare { answer(counts + [$0 == .ready ? next.assigned.groups.count : 0]) }
        }
      }
      #expect(loaded[0] < count && loaded.dropFirst() == [count, count])
    }
  }

  @Test func `A leader that has no time expires one group in a turn`() async throws {
    try await withLeader { leader in
      for name in ["a", "b", "c"] { _ = try await leader.submit(.group(name, .offsets([.log: .init(offset: 1)]))) }
      let replica = leader.replica
      let left: [String] = try await leader.ask { _, answer in
        let busy = GroupCoordinator(
          log: replica, control: replica, scheduler: BusyScheduler(eventLoop: replica.eventLoop),
          logger: Logger(label: "test"))
        busy.expire(by: Ages(at: Timestamp.now.advanced(by: .seconds(8 * 86_400))), after: .seconds(7 * 86_400))
        replica.proposeTurn()
        answer(replica.proposedGroups?.groups.keys.sorted() ?? [])
      }
      #expect(left == ["b", "c"])
    }
  }

  @Test(arguments: [false, true])
  func `A group returns to the classic protocol after a passing member, also at the next leader`(
    changesLeader: Bool
  ) async throws {
    try await withLeader { first in
      let before = try await first.join("g")
      #expect(try await first.assign("g", before, bytes: 0) == .none)
      try await first.pass(through: "g")
      let leader = changesLeader ? try await Leader(first.replica) : first
      #expect(try await leader.verdicts(on: before[0], in: "g") == [.rebalanceInProgress, .none, .none])
      let after = try await leader.join("g", members: [before[0].member])
      #expect(after[0].leader == before[0].member && after[0].generation == 4)
      #expect(try await leader.assign("g", after) == .none)
      let next = try await Leader(first.replica)
      #expect(try await next.verdicts(on: after[0], in: "g") == [.none, .none, .none])
      let records: Int? = try await next.ask { $1($0.log.groups?.groups["g"]?.records.count) }
      #expect(records == 0)
    }
  }

  @Test func `Offsets in an open transaction count until it aborts`() async throws {
    try await withLeader(limits: .version2) { leader in
      let producer = try #require(
        try await leader.transact(.start(current: nil, timeoutMilliseconds: 600_000, unusedID: 1)))
      try await leader.transact(.add(producer, []))
      #expect(try await leader.commit("g0", by: "ann", in: producer) == nil)
      let next = try await Leader(leader.replica)
      for group in 1..<4 { #expect(try await (next.commit("g\(group)", by: "ann") == nil) == (group < 3)) }
      try await next.transact(.end(producer, commits: false))
      try await eventually("the space is free") { try await next.commit("g3", by: "ann") == nil ? () : nil }
    }
  }

  @Test func `A user's members cannot take all of the coordinator's memory`() async throws {
    try await withLeader(limits: .version2) { leader in
      func offers(_ bytes: Int) -> [ByteBuffer] { [ByteBuffer(), ByteBuffer(repeating: 0, count: bytes)] }
      let joined = try await leader.join("g", members: ["", "", ""], offers(10 << 20))
      #expect(joined.map(\.error) == [.none, .none, .coordinatorNotAvailable])
      #expect(leader.refusedTeams == ["user ann"])
      #expect(try await leader.join("bobs", by: "bob", offers(4 << 20)).map(\.error) == [.none])
    }
  }

  @Test func `A group forms with the members that fit into an entry, and the others are told`() async throws {
    try await withLeader { leader in
      let offers = [ByteBuffer(repeating: 0, count: 300_000)]
      var joined = try await leader.join("g", members: ["", "", "", ""], offers)
      #expect(joined.map(\.error) == [.none, .none, .none, .groupMaxSizeReached])
      // Only the assignments make it too large for the third.
      #expect(try await leader.assign("g", joined, bytes: 100_000) == .rebalanceInProgress)
      joined = try await leader.join("g", members: joined.prefix(3).map(\.member), offers)
      #expect(joined.map(\.error) == [.groupMaxSizeReached, .none, .none])
      #expect(try await leader.assign("g", joined, bytes: 150_000) == .none)
    }
  }

  @Test
  func `Offsets in a topic that a group has left expire 7 days after its last commit there, whichever node leads`()
    async throws
  {
    try await withLeader { leader in
      for topic in ["orders", "audits"] {
        #expect(try await leader.commit("g", by: "ann", topic: topic, partitions: 1) == nil)
      }
      #expect(try await leader.assign("g", leader.join("g")) == .none)
      #expect(try await leader.expire("g", afterDays: 0) == ["audits", "orders"])
      #expect(try await leader.commit("g", by: "ann", topic: "audits", partitions: 1) == nil)
      #expect(try await leader.expire("g", afterDays: 8) == ["audits", "orders"])
      let next = try await Leader(leader.replica)
      #expect(try await next.expire("g", afterDays: 14) == ["audits", "orders"])
      #expect(try await next.expire("g", afterDays: 16) == ["orders"])
    }
  }
}
