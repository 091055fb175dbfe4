import Authorization
import Certificates
import CommitLog
import FoundationEssentials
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

/// The broker's groups and transactions on a real log, which has the topics `orders` and `secret` with one partition each.
@Suite(.timeLimit(.minutes(5))) struct GroupsTests {
  private static let model = """
    [request_definition]
    r = sub, obj, act
    [policy_definition]
    p = sub, obj, act
    [policy_effect]
    e = some(where (p.eft == allow))
    [matchers]
    m = r.sub == p.sub && r.obj == p.obj && r.act == p.act

    """

  private static let policy = """
    p, ann, billing, consume
    p, ann, billing, admin-group
    p, ann, orders, consume
    p, ann, orders, produce
    p, ann, t, produce
    p, bob, billing, admin
    p, bob, billing, produce
    p, ann, caf\u{E9}, consume
    p, eve, cafe\u{301}, consume
    p, ann, caf\u{E9}, admin-group
    p, eve, cafe\u{301}, admin-group
    p, eve, orders, consume

    """

  private final class AuditLines: Sendable {
    let lines = Mutex<[String]>([])
  }

  private struct Handler: LogHandler {
    let audit: AuditLines
    var metadata: Logger.Metadata = [:]
    var logLevel = Logger.Level.notice

    subscript(metadataKey key: String) -> Logger.Metadata.Value? {
      get { metadata[key] }
      set { metadata[key] = newValue }
    }

    func log(event: LogEvent) {
      let fields = ["subject", "what"].map { "\(event.metadata?[$0] ?? "")" }
      audit.lines.withLock { $0.append((["\(event.message)"] + fields).joined(separator: ", ")) }
    }
  }

  private struct Node: Sendable {
    let broker: Broker
    let audit: AuditLines
    let ann: Caller
    let bob: Caller

    var auditLines: [String] { audit.lines.withLock { $0 } }

    /// Runs `body` on the event loop, and waits for its answer.
    func ask<Answer: Sendable>(_ body: @escaping @Sendable (@escaping (Answer) -> Void) -> Void) async throws -> Answer
    {
      let promise = broker.environment.eventLoop.makePromise(of: Answer.self)
      broker.environment.eventLoop.execute { body { promise.succeed($0) } }
      return try await promise.futureResult.get()
    }

    func administer<Answer: Sendable>(
      as caller: Caller, _ body: @escaping @Sendable (GroupAdmin, @escaping (Answer) -> Void) throws -> Void
    ) async throws -> Answer {
      let result: Result<Answer, any Error> = try await ask { answer in
        broker.groups.administer(for: caller) { admin in
          do { try body(admin) { answer(.success($0)) } } catch { answer(.failure(error)) }
        }
      }
      return try result.get()
    }

    func listedNames(as caller: Caller) async throws -> [String] {
      let listed: Result<[GroupDescription], BrokerError> = try await administer(as: caller) {
        $0.list(as: broker.longWork.request(of: caller), $1)
      }
      return try listed.get().map(\.name)
    }

    /// Ann's request about the group `billing`.
    ///
    /// - Returns: the errors of single partitions by their positions, and the shared one at -1.
    func inGroup(
      _ body: @escaping @Sendable (GroupHandle, @escaping (PartitionErrors) -> Void) throws -> Void
    ) async throws -> [Int: String] {
      let result: Result<PartitionErrors, any Error> = try await ask { answer in
        broker.groups.open("billing", for: ann, clientID: "test") { group in
          do { try body(group.get()) { answer(.success($0)) } } catch { answer(.failure(error)) }
        }
      }
      let errors = try result.get()
      var texts = errors.byPosition.mapValues(\.description)
      texts[-1] = errors.shared?.description
      return texts
    }

    func commit(_ offset: Int64, in topics: [String] = ["orders"]) async throws -> [Int: String] {
      let offsets = topics.map { (PartitionName(topic: $0, index: 0), CommittedOffset(offset: offset)) }
      return try await inGroup { $0.commit(offsets, as: GroupsTests.outsider, $1) }
    }

    func offset(requiresStable: Bool = false) async throws -> Int64? {
      try await administer(as: ann) { admin, answer in
        answer(try admin.offsets(of: "billing", requiresStable: requiresStable).offset(in: GroupsTests.orders)?.offset)
      }
    }
  }

  private static let orders = PartitionName(topic: "orders", index: 0)
  private static let outsider = GroupMember(id: "", instance: nil, generation: -1)

  private func withNode(_ body: (Node) async throws -> Void) async throws {
    let directory = try TemporaryDirectory()
    let files = PolicyFiles(modelPath: directory.file("model.conf"), policyPath: directory.file("policy.csv"))
    try Self.model.write(toFile: files.modelPath, atomically: true, encoding: .utf8)
    try Self.policy.write(toFile: files.policyPath, atomically: true, encoding: .utf8)
    let access = AccessControl(policy: try ReloadablePolicy(files), subject: .commonName, logger: .silent)
    let callers = ["ann", "bob"].map {
      Caller(identity: Identity(subject: Subject($0), profile: .client), address: nil)
    }
    let audit = AuditLines()
    try await ReplicaTests().withReplica { replica in
      let gate = Gate(
        access: access, limiter: nil, addresses: ClientAddresses(path: nil, ownHost: "localhost"),
        environment: replica.environment, logger: Logger(label: "test") { _ in Handler(audit: audit) })
      let broker = try await replica.eventLoop.submit {
        Broker(log: replica, cluster: replica, gate: gate, logger: .silent)
      }.get()
      let node = Node(broker: broker, audit: audit, ann: callers[0], bob: callers[1])
      for name in [try TopicName("orders"), try TopicName("secret")] {
        let create = TopicChange.create(
          id: replica.environment.randomTopicID(), name: name, partitions: 1, settings: TopicSettings())
        _ = try await node.ask { replica.submit(.topic(create), completion: $0) }.get()
      }
      try await body(node)
    }
    withExtendedLifetime(directory) {}
  }

  @Test func `A denial counts for its topic if that exists, from whichever thread`() async throws {
    try await withNode { node in
      let tries = ["secret", "secret", "missing", "log"].map { (Right.readTopic, $0) } + [(.useGroup, "orders")]
      for (right, name) in tries {
        #expect(throws: BrokerError.self) { try node.broker.gate.permit(right, on: name, to: node.bob) }
      }
      let report = try #require(await UsageMonitor(broker: node.broker, retention: RetentionPolicy()).report())
      #expect(report.topics.map(\.name.rawValue) == ["log", "orders", "secret"])
      #expect(report.topics.map(\.traffic.refusals) == [[.denied: 1], [:], [.denied: 2]])
    }
  }

  @Test func `A group is listed only to a caller that may consume in it or administer it`() async throws {
    try await withNode { node in
      #expect(try await node.commit(1) == [:])
      for (caller, names) in [(node.ann, ["billing"]), (node.bob, ["billing"]), (Self.eve, [])] {
        let listed = try await node.listedNames(as: caller)
        #expect(listed == names)
      }
    }
  }

  @Test func `A commit keeps the offsets that it may, and says what is wrong with the others`() async throws {
    try await withNode { node in
      let errors = try await node.commit(7, in: ["secret", "orders"])
      #expect(errors == [0: "ann not permitted to consume to secret"])
      #expect(try await node.offset() == 7)
    }
  }

  @Test func `Changes from outside a group are in the administration log, and a consumer's commits are not`()
    async throws
  {
    try await withNode { node in
      #expect(try await node.commit(1) == [:])
      #expect(node.auditLines == [])
      let set: BrokerError? = try await node.administer(as: node.ann) {
        try $0.setOffsets([0: 5], of: "billing", in: "orders", $1)
      }
      #expect(set == nil)
      #expect(try await node.offset() == 5)
      #expect(try await node.inGroup { try $0.deleteOffsets(in: [Self.orders], $1) } == [:])
      #expect(try await node.offset() == nil)
      let deleted: BrokerError? = try await node.administer(as: node.ann) { try $0.delete("billing", $1) }
      #expect(deleted == nil)
      #expect(try await node.commit(1) == [:])
      let errors: [BrokerError?] = try await node.administer(as: node.ann) {
        $0.deleteExisting(["other", "billing"], as: node.broker.longWork.request(of: node.ann), $1)
      }
      #expect(errors.map { $0?.description } == ["ann not permitted to admin to other", nil])
      let operations = [
        "delete offsets of group billing in orders", "delete group billing",
        "delete group billing",
      ]
      #expect(node.auditLines == operations.map { "administration: done, ann, \($0)" })
    }
  }

  @Test func `An offset in a transaction is unstable until that commits`() async throws {
    try await withNode { node in
      let transactions = node.broker.transactions
      let producer = try await node.ask {
        transactions.initProducer("t", current: nil, timeoutMilliseconds: 60_000, for: node.ann, $0)
      }.get()
      #expect(try await node.ask { transactions.addGroup("billing", to: "t", by: producer, for: node.ann, $0) } == nil)
      let errors = try await node.inGroup {
        transactions.commitOffsets(
          [(Self.orders, CommittedOffset(offset: 3))], of: $0, as: Self.outsider, in: "t", by: producer,
          opens: false, $1)
      }
      #expect(errors == [:])
      #expect(try await node.offset() == nil)
      let error = await #expect(throws: BrokerError.self) { try await node.offset(requiresStable: true) }
      #expect(error?.description == CoordinatorError.unstableOffset.description)
      #expect(try await node.ask { transactions.end("t", by: producer, commits: true, for: node.ann, $0) } == nil)
      #expect(try await node.offset(requiresStable: true) == 3)
      #expect(node.auditLines == [])
    }
  }

  // MARK: Spellings

  /// Ann may use the first group, and Eve the second.
  private static let (composed, decomposed) = ("caf\u{E9}", "cafe\u{301}")
  private static let eve = Caller(identity: Identity(subject: Subject("eve"), profile: .client), address: nil)
  private static let spelledOtherwise = CoordinatorError.groupSpelledOtherwise.description

  /// - Parameter answer: gets why the commit was refused.
  private static func commit(
    _ offset: Int64, to group: String, as caller: Caller, at node: Node, _ answer: @escaping (String?) -> Void
  ) {
    node.broker.groups.open(group, for: caller, clientID: "test") { opened in
      do throws(BrokerError) {
        try opened.get().commit([(orders, CommittedOffset(offset: offset))], as: outsider) {
          answer($0.shared?.description)
        }
      } catch { answer(error.description) }
    }
  }

  private static func offset(of group: String, as caller: Caller, at node: Node) async throws -> Int64? {
    try await node.administer(as: caller) {
      $1(try $0.offsets(of: group, requiresStable: true).offset(in: orders)?.offset)
    }
  }

  @Test func `Another spelling of a group's name neither sees nor changes the group, until that is deleted`()
    async throws
  {
    try await withNode { node in
      let refusal: String? = try await node.ask { answer in
        // In one turn, so that the first commit is in no table yet.
        node.broker.groups.administer(for: node.ann) { _ in
          Self.commit(1, to: Self.composed, as: node.ann, at: node) { #expect($0 == nil) }
          Self.commit(2, to: Self.decomposed, as: Self.eve, at: node, answer)
        }
      }
      #expect(refusal == Self.spelledOtherwise)
      #expect(try await node.ask { Self.commit(3, to: Self.composed, as: node.ann, at: node, $0) } == nil)
      #expect(try await node.ask { Self.commit(4, to: Self.decomposed, as: Self.eve, at: node, $0) } == refusal)
      #expect(try await Self.offset(of: Self.decomposed, as: Self.eve, at: node) == nil)
      let errors: [BrokerError?] = try await node.administer(as: Self.eve) { admin, answer in
        let described = try admin.describe(Self.decomposed)
        #expect(described == nil)
        #expect(throws: BrokerError.self) { try admin.setOffsets([0: 5], of: Self.decomposed, in: "orders") { _ in } }
        #expect(throws: BrokerError.self) { try admin.delete(Self.decomposed) { _ in } }
        admin.deleteExisting([Self.decomposed], as: node.broker.longWork.request(of: Self.eve), answer)
      }
      #expect(try await node.listedNames(as: Self.eve).isEmpty)
      #expect(errors.map { $0?.description } == ["there is no such group"])
      #expect(try await Self.offset(of: Self.composed, as: node.ann, at: node) == 3)
      let deleted: BrokerError? = try await node.administer(as: node.ann) { try $0.delete(Self.composed, $1) }
      #expect(deleted == nil)
      #expect(try await Self.offset(of: Self.composed, as: node.ann, at: node) == nil)
      #expect(try await node.ask { Self.commit(6, to: Self.decomposed, as: Self.eve, at: node, $0) } == nil)
      #expect(try await Self.offset(of: Self.decomposed, as: Self.eve, at: node) == 6)
    }
  }

  @Test func `A group that only an open transaction has offsets of keeps its spelling`() async throws {
    try await withNode { node in
      let producer = try await node.ask {
        node.broker.transactions.initProducer("t", current: nil, timeoutMilliseconds: 60_000, for: node.ann, $0)
      }.get()
      let _: Bool = try await node.ask { answer in
        let log = node.broker.groups.log
        let number = log.topics?.number(of: 0, in: "orders") ?? .log
        let move = TransactionRequest.openAndMove(producer, group: Self.composed, [number: CommittedOffset(offset: 1)])
        log.submit(.transaction("t", move)) { _ in answer(true) }
      }
      let refusal = try await node.ask { Self.commit(2, to: Self.decomposed, as: Self.eve, at: node, $0) }
      #expect(refusal == Self.spelledOtherwise)
    }
  }

  @Test func `A timer does not bring back the spelling of a deleted group`() {
    var timers = GroupTimers()
    timers.check(Self.composed, by: .uptimeNanoseconds(1))
    timers.check(Self.decomposed, by: nil)
    #expect(timers.takeExpired(at: .uptimeNanoseconds(1)).map { ExactText($0) } == [ExactText(Self.decomposed)])
  }
}
