import CommitLog
import LogFormat
import NIOCore
import ReplicatedState
import Testing

@testable import Raft
@testable import ReplicaInterface

@Suite("Plans of commands") struct CommandPlanTests {
  enum Outcome: Equatable {
    case entries(Int, Command.Plan.Stage)
    /// Refused once its entry is committed.
    case refusedAfterCommit
    case refused(String)
  }

  struct Example: Sendable, CustomTestStringConvertible {
    var testDescription: String
    var command: Command
    var outcome: Outcome
    var change: @Sendable (inout Command.Context) -> Void

    init(
      _ name: String, _ command: Command, _ outcome: Outcome,
      _ change: @escaping @Sendable (inout Command.Context) -> Void = { _ in }
    ) {
      (testDescription, self.command, self.outcome, self.change) = (name, command, outcome, change)
    }
  }

  private static let time = Timestamp(microseconds: 1_000_000)
  private static let peer = Peer(id: NodeID("a"), incarnation: LogIncarnation(high: 0, low: 1))
  private static let orders = TopicID(high: 0, low: 1)
  private static let noSpace = ProduceError.refused(.noSpace(file: "data"))
  private static let delete = Command.topic(.delete(id: orders))
  private static let group = Command.group("g", .generation(ByteBuffer(repeating: 0, count: 100)))
  private static let start = Command.transaction("t", .start(current: nil, timeoutMilliseconds: 1000, unusedID: 7))

  private static func creation(_ name: String, id: UInt64) throws -> TopicChange {
    .create(id: TopicID(high: 0, low: id), name: try TopicName(name), partitions: 1, settings: TopicSettings())
  }

  private static func raise(to version: ClusterVersion) -> Command {
    .version(VersionRaise(version: version, supported: [peer: .newest]))
  }

  private static func withOldVersion(_ context: inout Command.Context) {
    context.state = DerivedState()
    context.committedVersion = .log
    context.refusal = .oldVersion(.log)
  }

  static func examples() throws -> [Example] {
    let (new, repeated) = (Command.topic(try creation("bills", id: 2)), Command.topic(try creation("orders", id: 1)))
    let allGroups = GroupChanges([("h", .generation(ByteBuffer(repeating: 0, count: StateLimits.standard.groupBytes)))])
    let unknown = ProducerEpoch(id: 1, epoch: 0)
    return [
      Example("a new topic", new, .entries(1, .readable)),
      Example("a creation that may not be committed", repeated, .entries(1, .readable)),
      Example(
        "an unknown topic", .topic(.alter(id: TopicID(high: 9, low: 9), partitions: 2, settings: nil)),
        .refused("topic")),
      Example("a topic before the version", new, .refused("oldVersion"), withOldVersion),
      Example("a creation on a full disk", new, .refused("refused")) { $0.refusal = noSpace },
      Example("a deletion on a full disk", delete, .entries(1, .readable)) { $0.refusal = noSpace },
      Example("a deletion at a follower", delete, .refused("notLeader")) { $0.refusal = .notLeader(nil) },
      Example("during a truncation", delete, .refused("notReady")) { $0.state = nil },
      Example("a group", group, .entries(1, .committed)),
      Example("a group beside open records", group, .entries(1, .committed)) { $0.hasUnproposedRecords = true },
      Example("a group on a full disk", group, .refused("refused")) { $0.refusal = noSpace },
      Example("a group before the version", group, .refused("oldVersion"), withOldVersion),
      Example("a group larger than an entry", group, .refused("groupsFull")) { $0.maximumEntryBytes = 100 },
      Example("a group when the open turn fills the table", group, .refused("groupsFull")) {
        $0.unproposedEntries = [.groupChanges(allGroups, timestamp: time)]
      },
      Example("a transactional producer", start, .entries(1, .committed)),
      Example(
        "a transaction of an unknown producer", .transaction("t", .end(unknown, commits: true)), .refusedAfterCommit),
      Example("a transaction beside open records", start, .refused("notReady")) { $0.hasUnproposedRecords = true },
      Example("a transaction before the version", start, .refused("oldVersion"), withOldVersion),
      Example("a new version", raise(to: .newest), .entries(1, .readable), withOldVersion),
      Example("a version that is proposed", raise(to: .newest), .entries(1, .readable)) { $0.committedVersion = .log },
      Example("a version that is committed", raise(to: .newest), .entries(0, .readable)),
      Example("an earlier version", raise(to: .log), .refused("version")),
    ]
  }

  /// Returns the context of a leader with the topic `orders`.
  private func context() throws -> Command.Context {
    var state = DerivedState()
    let entries = [
      RecordBatch(clusterVersion: .newest), .topicChange(try Self.creation("orders", id: 1), timestamp: Self.time),
    ]
    for (index, entry) in zip(UInt64(1)..., entries) {
      state.apply(entry.stamped(index: LogIndex(index), term: Term(1), baseOffset: Offset(0), appendTime: Self.time))
    }
    return Command.Context(
      state: state, committedVersion: .newest, refusal: nil, unproposedEntries: [], hasUnproposedRecords: false,
      time: Self.time, maximumEntryBytes: 1 << 20)
  }

  private var status: NodeStatus {
    let members = Raft.Configuration(clusterID: "c", members: [Member(peer: Self.peer, address: "a:1", role: .voter)])
    var status = NodeStatus.make(
      Self.peer, address: "a:1", configuration: members, leader: Self.peer, isCommitted: true, hasSpace: true)
    status.supportedVersion = .newest
    return status
  }

  @Test(arguments: try examples())
  func `A command is planned by the proposed state`(example: Example) throws {
    var context = try context()
    example.change(&context)
    let outcome: Outcome
    do throws(Command.Failure) {
      let plan = try example.command.plan(in: context, status: status)
      outcome =
        (try? plan.answer.get()) == nil && !plan.entries.isEmpty
        ? .refusedAfterCommit : .entries(plan.entries.count, plan.answerWhen)
    } catch {
      let reason: Any = if case .notWritten(let cause) = error { cause } else { error }
      outcome = .refused(Self.caseName(of: reason))
    }
    #expect(outcome == example.outcome)
  }

  private static func caseName(of value: Any) -> String {
    if let label = Mirror(reflecting: value).children.first?.label { return label }
    return switch value as? ProduceError {
    case .notReady?: "notReady"
    case .groupsFull?: "groupsFull"
    default: "\(value)"
    }
  }

  @Test func `A transactional producer is told its ID`() throws {
    let answer = try Self.start.plan(in: context(), status: status).answer.get()
    #expect(answer == .producer(ProducerEpoch(id: 7, epoch: 0)))
  }

  @Test func `Only changes of groups join the open turn`() {
    #expect(
      [Self.delete, Self.group, Self.start, Self.raise(to: .newest)].map(\.proposesOpenTurnFirst) == [
        true, false, true, true,
      ])
  }
}
