import LogFormat
import Raft
import Testing

@testable import ReplicaInterface
@testable import ReplicatedState

@Suite struct StateBudgetTests {
  private static let time = Timestamp(microseconds: 1_000_000)

  /// A leader that plans commands as a replica does.
  private struct Leader {
    var state = DerivedState()
    var mebibytes: Int? = 256
    var fileBytes = 0
    var now = time
    private var index: UInt64 = 0

    init() { append([RecordBatch(clusterVersion: .version5)]) }

    var budget: StateBudget {
      var sizes = TableSizes(state)
      sizes.fileBytes = fileBytes
      return StateBudget(sizes, smallest: mebibytes.map { StateBudget.Voter(name: "b", memoryBytes: $0 << 20) })
    }

    mutating func append(_ entries: [RecordBatch]) {
      for entry in entries {
        index += 1
        state.apply(entry.stamped(index: LogIndex(index), term: Term(1), baseOffset: Offset(0), appendTime: time))
      }
    }

    /// Returns whether the command was accepted.
    mutating func submit(_ command: Command) -> Bool {
      var context = Command.Context(
        state: state, committedVersion: .version5, refusal: nil, unproposedEntries: [], hasUnproposedRecords: false,
        time: now, maximumEntryBytes: 1 << 20)
      context.budget = budget
      guard let plan = try? command.plan(in: context, status: { preconditionFailure("no command needs it") }()),
        case .success = plan.answer
      else { return false }
      append(plan.entries)
      return true
    }

    mutating func commit(_ number: Int) -> Bool {
      let offset = CommittedOffset(offset: 1, metadata: String(repeating: "x", count: 60_000))
      return submit(.group("group \(number)", .offsets([.log: offset])))
    }

    static func transactionalID(_ number: Int) -> String { "\(number)" + String(repeating: "x", count: 30_000) }

    mutating func startProducer(_ number: Int) -> Bool {
      submit(
        .transaction(
          Self.transactionalID(number), .start(current: nil, timeoutMilliseconds: 1000, unusedID: Int64(number))))
    }

    mutating func createTopic(_ number: Int) throws -> Bool {
      let id = TopicID(high: 1, low: UInt64(number))
      return submit(.topic(.create(id: id, name: try TopicName("t\(number)"), partitions: 8000, settings: .init())))
    }

    mutating func addPairs(_ ids: Range<Int>) {
      for id in ids {
        state.topicProducers.apply(
          TopicProducer(id: Int64(id), epoch: 0, sequence: 0), to: .log, count: 1, baseOffset: Offset(0),
          appendTime: time)
      }
    }
  }

  @Test(arguments: [nil, 1024])
  func `With 1 GiB, or no limit, each table has its default limit`(mebibytes: Int?) {
    var leader = Leader()
    leader.mebibytes = mebibytes
    #expect(BoundedTable.allCases.filter { $0 != .files }.allSatisfy { leader.budget.use(of: $0).memoryLimit == nil })
    #expect(leader.budget.problem == nil)
  }

  @Test func `Tables that are filled in turn stay within the memory, and none stops another`() throws {
    var leader = Leader()
    let groups = (0..<1000).prefix { leader.budget.use(of: .groups).fullness < 1 && leader.commit($0) }.count
    let producers = (0..<1000).prefix { leader.startProducer($0) }.count
    let topics = try (0..<8).prefix { try leader.createTopic($0) }.count
    #expect(groups > 50 && producers > 20 && topics == 0)
    #expect(BoundedTable.allCases.reduce(0) { $0 + leader.budget.sizes.memoryBytes(of: $1) } < 70 << 20)
    #expect(leader.budget.problem?.hasPrefix("little or no memory is left for groups and transactions: b has") == true)

    // Those that exist go on.
    let offset = CommittedOffset(offset: 1, metadata: String(repeating: "x", count: 60_000))
    #expect(leader.submit(.group("group 0", .offsets([PartitionNumber(1): offset]))) == true)
    let request = TransactionRequest.openAndMove(ProducerEpoch(id: 0, epoch: 0), group: "g", [.log: offset])
    #expect(leader.submit(.transaction(Leader.transactionalID(0), request)) == true)
    for number in 0..<groups { #expect(leader.submit(.group("group \(number)", .delete)) == true) }
    #expect(try (0..<8).prefix { try leader.createTopic($0) }.count >= 4)
    leader.mebibytes = 1024
    #expect(try leader.createTopic(7) == true)
    #expect(leader.budget.problem == nil)
  }

  @Test func `Producers are refused only for the memory of files, also if other tables have too much`() {
    var leader = Leader()
    leader.fileBytes = 760_000 * 64
    #expect(leader.budget.needsFewerRuns && !leader.budget.refusesRecords)
    leader.fileBytes *= 2
    #expect(leader.budget.refusesRecords)

    leader.fileBytes = 1 << 20
    leader.mebibytes = nil
    for number in 0..<400 { #expect(leader.commit(number) == true) }
    leader.mebibytes = 256
    #expect(leader.commit(400) == false)
    #expect(!leader.budget.refusesRecords && !leader.budget.needsFewerRuns)
  }

  @Test(arguments: [256, 512])
  func `Queues that were admitted with more memory can deliver jobs, but only so many`(mebibytes: Int) {
    var sizes = TableSizes(Leader().state)
    sizes.queueRowBytes = 54_000 * 512
    sizes.queueBytes = sizes.queueRowBytes
    let budget = StateBudget(sizes, smallest: StateBudget.Voter(name: "b", memoryBytes: mebibytes << 20))
    let freeMebibytes: Int = (budget.limit(of: .queues, for: .existingRows) - sizes.queueBytes) >> 20
    #expect(freeMebibytes >= 1 && freeMebibytes < 8)
    #expect((budget.limit(of: .queues) < sizes.queueBytes) == (mebibytes == 256))
  }

  @Test func `Less memory evicts no more transactional IDs than a request adds`() {
    var leader = Leader()
    leader.mebibytes = nil
    for number in 0..<400 { #expect(leader.startProducer(number) == true) }
    leader.mebibytes = 256
    #expect(leader.budget.limit(of: .transactions) < leader.state.transactions.byteCount * 3 / 4)
    leader.now = Self.time.advanced(by: .seconds(3600))
    #expect(leader.startProducer(400) == true)
    #expect(leader.state.transactions.sessions.count >= 399)
  }

  @Test func `The limit on producer pairs is lowered once they fill their part, and never below their number`() throws {
    var leader = Leader()
    leader.addPairs(0..<65_535)
    #expect(leader.budget.loweredLimits == nil)
    leader.addPairs(65_535..<66_000)
    let limits = try #require(leader.budget.loweredLimits)
    #expect(limits == StateLimits(producerPairs: 66_000, groupBytes: 32 << 20, transactionBytes: 16 << 20))
    #expect(leader.submit(.limits(limits)) == true)
    #expect(leader.budget.loweredLimits == nil)
  }
}
