import NIOCore
import TestSupport
import Testing

@testable import LogFormat
@testable import ReplicatedState

@Suite struct TransactionTests {
  private static let (first, second) = (PartitionNumber(1), PartitionNumber(2))

  /// A leader's log with one topic of two partitions.
  private final class World {
    var state = DerivedState()
    var now = Timestamp(milliseconds: 1_000_000)
    var maximumEntryBytes = 1 << 20
    private(set) var entries: UInt64 = 0
    private var batches: [PartitionNumber: [TopicBatch]] = [:]

    init() {
      append(RecordBatch(clusterVersion: .topics))
      append(
        .topicChange(.create(id: TopicID(high: 0, low: 1), name: "t", partitions: 2, settings: .init()), timestamp: now)
      )
    }

    func append(_ entry: RecordBatch) {
      entries += 1
      state.apply(entry.stamped(index: LogIndex(entries), term: Term(1), baseOffset: Offset(0), appendTime: now))
      for part in entry.topicParts { batches[part.partition, default: []].append(part.batch) }
    }

    /// - Parameter surviving: how many of the entries are committed before the leader dies.
    @discardableResult
    func ask(
      _ request: TransactionRequest, _ name: String = "a", surviving: Int = .max
    ) throws(TransactionRefusal) -> ProducerEpoch {
      let plan = TransactionPlanner(state, now: now, maximumEntryBytes: maximumEntryBytes).plan(request, of: name)
      #expect(!plan.entries.isEmpty && plan.entries.allSatisfy { $0.byteCount <= maximumEntryBytes })
      plan.entries.prefix(surviving).forEach(append)
      return try plan.answer.get()
    }

    @discardableResult
    func start(_ name: String = "a", after current: ProducerEpoch? = nil, surviving: Int = .max) throws -> ProducerEpoch
    {
      try ask(
        .start(current: current, timeoutMilliseconds: 60_000, unusedID: Int64(entries)), name, surviving: surviving)
    }

    func write(
      _ value: String, to partition: PartitionNumber, by producer: ProducerEpoch, _ name: String = "a",
      sequence: Int32 = 0
    ) throws {
      try ask(.add(producer, [partition]), name)
      var builder = TopicBatch.Builder(
        producer: TopicProducer(id: producer.id, epoch: producer.epoch, sequence: sequence))
      builder.append(key: nil, value: ByteBuffer(string: value), timestamp: now)
      let next = try #require(state.topics.partition(partition)).nextOffset
      append(RecordBatch(topics: [(partition, builder.finish().transactional)], baseOffsets: [next]))
    }

    /// Returns the values that a consumer of committed records sees, reading one batch at a time. Each batch has one
    /// offset.
    func read(_ partition: PartitionNumber) throws -> [String] {
      let (all, end) = (
        batches[partition] ?? [], state.transactions.stableEnd(of: try #require(state.topics.partition(partition)))
      )
      return try all.prefix(Int(end.rawValue)).filter { batch in
        var search = AbortSearch([batch], state.transactions.aborts(in: partition))
        while let next = search.next { search.pass(all[Int(next.rawValue)]) }
        return !batch.isControl && !search.batches[0].isAborted
      }.flatMap { try $0.records.compactMap { $0.record.value.map(String.init(buffer:)) } }
    }

    var place: Int64? { state.groups.groups["g"]?.offsets[first]?.offset }
  }

  private let world = World()

  @Test(arguments: [true, false])
  func `One entry ends a transaction in all partitions and groups`(commits: Bool) throws {
    let producer = try world.start()
    try world.write("x", to: Self.first, by: producer)
    try world.write("y", to: Self.second, by: producer)
    try world.ask(.move(producer, group: "g", [Self.first: .init(offset: 7)]))
    #expect(try world.read(Self.first) == [] && world.place == nil)
    #expect(world.state.transactions.pendingOffsets(of: "g") == [Self.first])
    try world.ask(.end(producer, commits: commits), surviving: 1)
    #expect(try world.read(Self.first) + world.read(Self.second) == (commits ? ["x", "y"] : []))
    #expect(world.place == (commits ? 7 : nil) && world.state.transactions.pendingOffsets(of: "g").isEmpty)
    // A retry writes no second marker, and the opposite is refused.
    try world.ask(.end(producer, commits: commits))
    #expect(throws: TransactionRefusal.notOpen) { try world.ask(.end(producer, commits: !commits)) }
    #expect(world.state.topics.partition(Self.first)?.nextOffset == Offset(2))
  }

  @Test(arguments: [("caf\u{E9}", "cafe\u{301}"), ("\u{212A}", "K")])
  func `Another spelling of a transactional ID neither fences its producer nor acts for it`(
    name: String, other: String
  ) throws {
    let producer = try world.start(name)
    try world.write("x", to: Self.first, by: producer, name)
    #expect(throws: TransactionRefusal.spelledOtherwise) { try world.start(other) }
    let requests: [TransactionRequest] = [
      .add(producer, [Self.second]), .move(producer, group: "g", [:]), .openAndMove(producer, group: "g", [:]),
      .end(producer, commits: false), .endAndAdvance(producer, commits: false, unusedID: 99),
    ]
    for request in requests { #expect(throws: TransactionRefusal.unknownProducer) { try world.ask(request, other) } }
    let writer = TopicProducer(id: producer.id, epoch: producer.epoch, sequence: 1)
    #expect(world.state.transactions.refusal(of: writer, named: other, in: Self.first) == .unknownProducer)
    #expect(world.state.transactions.session(named: other) == nil)
    try world.ask(.end(producer, commits: true), name)
    #expect(try world.read(Self.first) == ["x"])
  }

  @Test func `An administrator's abort ends the whole transaction and fences its epoch`() throws {
    let producer = try world.start()
    try world.write("x", to: Self.first, by: producer)
    #expect(throws: TransactionRefusal.notOpen) { try world.ask(.abort(producer, in: Self.second)) }
    try world.write("y", to: Self.second, by: producer)
    try world.ask(.move(producer, group: "g", [Self.first: .init(offset: 7)]))
    let next = ProducerEpoch(id: producer.id, epoch: producer.epoch + 1)
    #expect(throws: TransactionRefusal.fenced) { try world.ask(.abort(next, in: Self.first)) }
    // The second is a retry, and writes no marker.
    for _ in 0..<2 { try world.ask(.abort(producer, in: Self.first)) }
    for number in [Self.first, Self.second] {
      let partition = try #require(world.state.topics.partition(number))
      #expect(partition.nextOffset == Offset(2) && world.state.transactions.stableEnd(of: partition) == Offset(2))
      #expect(try world.read(number) == [])
    }
    #expect(world.place == nil && world.state.transactions.pendingOffsets(of: "g").isEmpty)
    #expect(throws: TransactionRefusal.fenced) { try world.ask(.end(producer, commits: true)) }
    // A late copy of the request leaves the next transaction alone, and a commit is never reported as aborted.
    try world.write("z", to: Self.first, by: next)
    #expect(throws: TransactionRefusal.fenced) { try world.ask(.abort(producer, in: Self.first)) }
    try world.ask(.end(next, commits: true))
    #expect(throws: TransactionRefusal.notOpen) { try world.ask(.abort(next, in: Self.first)) }
    #expect(try world.read(Self.first) == ["z"])
  }

  @Test func `A batch is a retry only within the open transaction, and may reuse the sequence of an aborted one`()
    throws
  {
    let producer = try world.start()
    func verdict(_ sequence: Int32, count: UInt32 = 1) -> TopicProducers.Verdict {
      world.state.topicProducers.verdict(
        on: TopicProducer(id: producer.id, epoch: producer.epoch, sequence: sequence), to: Self.first, count: count,
        at: world.now, within: world.state.transactions)
    }
    try world.write("committed", to: Self.first, by: producer)
    try world.ask(.end(producer, commits: true))
    for sequence: Int32 in 1...2 { try world.write("aborted", to: Self.first, by: producer, sequence: sequence) }
    #expect([verdict(0), verdict(1)] == [.tooOld(next: 3), .duplicate(baseOffset: Offset(2))])
    try world.ask(.end(producer, commits: false))
    #expect([verdict(1), verdict(1, count: 7), verdict(2), verdict(3)].allSatisfy { $0 == .next })
    #expect([verdict(0), verdict(4)] == [.tooOld(next: 3), .gap(expected: 3)])
    try world.write("again", to: Self.first, by: producer, sequence: 1)
    #expect([verdict(1), verdict(2), verdict(3)] == [.duplicate(baseOffset: Offset(5)), .next, .gap(expected: 2)])
    try world.ask(.end(producer, commits: true))
    #expect(verdict(1) == .tooOld(next: 2))
  }

  @Test func `A transaction may have offsets alone`() throws {
    let producer = try world.start()
    let move = TransactionRequest.move(producer, group: "g", [Self.first: .init(offset: 3)])
    #expect(throws: TransactionRefusal.notOpen) { try world.ask(move) }
    for request in [.add(producer, []), move, .end(producer, commits: true)] { try world.ask(request) }
    #expect(world.place == 3)
  }

  @Test func `Records go only where the open transaction of their name has said`() throws {
    let producer = try world.start()
    try world.start("b")
    try world.ask(.add(producer, [Self.first]))
    func refusal(_ name: String, _ partition: PartitionNumber, epoch: Int16 = 0) -> TransactionRefusal? {
      world.state.transactions.refusal(
        of: TopicProducer(id: producer.id, epoch: epoch, sequence: 0), named: name, in: partition)
    }
    #expect(refusal("a", Self.first) == nil && refusal("a", Self.second) == .notOpen)
    #expect(refusal("b", Self.first) == .unknownProducer && refusal("a", Self.first, epoch: 1) == .fenced)
    try world.ask(.end(producer, commits: false))
    #expect(refusal("a", Self.first) == .notOpen)
  }

  @Test(arguments: [1, 2])
  func `A new instance fences the old one, even if the leader dies halfway`(surviving: Int) throws {
    let old = try world.start()
    try world.write("half", to: Self.first, by: old)
    try world.start(surviving: surviving)
    #expect(throws: TransactionRefusal.fenced) { try world.ask(.add(old, [Self.second])) }
    #expect(throws: TransactionRefusal.fenced) { try world.ask(.end(old, commits: true)) }
    let new = try world.start()
    #expect(throws: TransactionRefusal.fenced) { try world.start(after: old) }
    try world.write("whole", to: Self.first, by: new)
    try world.ask(.end(new, commits: true))
    #expect(try world.read(Self.first) == ["whole"])
  }

  @Test func `A producer may ask for its next epoch twice, and gets a new ID after the last`() throws {
    let old = ProducerEpoch(id: 99, epoch: .max - 2)
    world.append(
      .transactionChange(.start(name: "a", old, previous: nil, timeoutMilliseconds: 1), timestamp: world.now))
    let last = try world.start(after: old)
    #expect(try world.start(after: old) == last && last == ProducerEpoch(id: 99, epoch: .max - 1))
    try world.write("x", to: Self.first, by: last)
    let renewed = try world.start(after: last)
    #expect(try world.start(after: last) == renewed && renewed.id != 99 && renewed.epoch == 0)
  }

  @Test(arguments: [Duration.seconds(61), .seconds(-365 * 86_400)])
  func `A transaction that times out stops holding up others, also when a clock was wrong`(step: Duration) throws {
    let (slow, other) = (try world.start(), try world.start("b"))
    try world.write("slow", to: Self.first, by: slow)
    try world.write("quick", to: Self.first, by: other, "b")
    try world.ask(.end(other, commits: true), "b")
    #expect(try world.read(Self.first) == [] && world.state.transactions.overdue(at: world.now) == [])
    world.now = world.now.advanced(by: step)
    try world.ask(.expire)
    #expect(try world.read(Self.first) == ["quick"])
    #expect(throws: TransactionRefusal.fenced) { try world.ask(.end(slow, commits: true)) }
    world.now = world.now.advanced(by: .seconds(8 * 86_400))
    if step < .zero {
      #expect(world.state.transactions.expiries(by: Ages(at: world.now)).isEmpty, "an earlier time expires no ID")
      world.now = world.now.advanced(by: .zero - step)
    }
    for case .transactionalID(let name) in world.state.transactions.expiries(by: Ages(at: world.now)).map(\.subject) {
      try world.ask(.expire, name)
    }
    #expect(world.state.transactions.sessions.isEmpty && world.state.transactions.byteCount == 0)
  }

  @Test func `A transaction whose markers would not fit one entry is refused before it writes`() throws {
    let producer = try world.start()
    world.maximumEntryBytes = 150
    try world.ask(.add(producer, [Self.first]))
    #expect(throws: TransactionRefusal.tooLarge) { try world.ask(.add(producer, [Self.second])) }
    try world.ask(.end(producer, commits: true))
  }

  @Test func `A commit whose offsets have no space is refused, not done by half`() throws {
    let producer = try world.start()
    try world.write("x", to: Self.first, by: producer)
    try world.ask(.move(producer, group: "g", [Self.first: .init(offset: 1)]))
    let filling = GroupChange.generation(ByteBuffer(repeating: 0, count: StateLimits.version2.groupBytes - 20))
    world.append(.groupChanges(GroupChanges([("h", filling)]), timestamp: world.now))
    #expect(throws: TransactionRefusal.full) { try world.ask(.end(producer, commits: true)) }
    try world.ask(.end(producer, commits: false))
  }

  @Test func `Idle names make space for new ones after five minutes, except during a hold`() throws {
    let long = String(repeating: "n", count: 32_700)
    for number in 0..<128 { try world.start("\(number)\(long)") }
    #expect(throws: TransactionRefusal.full) { try world.start(long) }
    world.now = world.now.advanced(by: .seconds(301))
    var held = TransactionPlanner(world.state, now: world.now, maximumEntryBytes: .max)
    held.isHeld = { true }
    let start = TransactionRequest.start(current: nil, timeoutMilliseconds: 60_000, unusedID: 1000)
    #expect(held.plan(start, of: long).answer == .failure(.full))
    try world.start(long)
    #expect(world.state.transactions.sessions.count == 128)
  }

  @Test func `A new name replaces the earliest idle one, and only one, however far the table is above its limit`()
    throws
  {
    let start = world.now
    // A leader whose clock was ahead has stamped "e".
    for (name, seconds) in [("e", 9000), ("b", 1), ("a", 2), ("o", 0), ("c", 3), ("y", 900)] {
      world.now = start.advanced(by: .seconds(seconds))
      let producer = try world.start(name)
      if name == "o" { try world.ask(.add(producer, []), name) }
    }
    world.now = start.advanced(by: .seconds(1000))
    world.state.transactions.limit = 1
    for (new, old) in [("1", "b"), ("2", "a"), ("3", "c"), ("4", "e")] {
      let before = Set(world.state.transactions.sessions.keys)
      try world.start(new)
      #expect(before.subtracting(world.state.transactions.sessions.keys) == [old])
    }
    #expect(throws: TransactionRefusal.full) { try world.start("5") }
  }

  @Test func `New names that have filled the table leave room for the transactions of the others`() throws {
    let producer = try world.start()
    for number in 0..<20 { try world.start("\(number)") }
    world.state.transactions.limit = world.state.transactions.byteCount
    #expect(throws: TransactionRefusal.full) { try world.start("new") }
    try world.ask(.add(producer, [Self.first, Self.second]))
    let offset = CommittedOffset(offset: 1, metadata: String(repeating: "m", count: 100))
    #expect(throws: TransactionRefusal.full) { try world.ask(.move(producer, group: "g", [Self.first: offset])) }
    try world.ask(.end(producer, commits: true))
  }

  @Test func `Idle names expire in parts, the earliest first`() throws {
    for name in ["c", "a", "b"] {
      try world.start(name)
      world.now = world.now.advanced(by: .seconds(1))
    }
    let ages = Ages(at: world.now.advanced(by: .seconds(8 * 86_400)))
    let expiries = world.state.transactions.expiries(by: ages, atMost: 2)
    #expect(expiries.map(\.subject) == [.transactionalID("c"), .transactionalID("a")])
  }

  @Test func `A transaction can end after its topic was deleted`() throws {
    let producer = try world.start()
    try world.write("x", to: Self.first, by: producer)
    world.append(.topicChange(.delete(id: TopicID(high: 0, low: 1)), timestamp: world.now))
    try world.ask(.end(producer, commits: true))
    #expect(
      world.state.transactions.firstOffsets.isEmpty && world.state.transactions.sessions["a"]?.phase == .committed)
  }

  @Test func `Aborts beyond those that are remembered stay hidden`() throws {
    let producer = try world.start()
    for number in 0..<TransactionTable.maximumAborts + 3 {
      try world.write("\(number)", to: Self.first, by: producer)
      try world.ask(.end(producer, commits: number == 5))
    }
    #expect(try world.read(Self.first) == ["5"] && world.state.transactions.abortCount == 2)
  }

  @Test(arguments: 0..<40 as Range<UInt64>)
  func `Readers see what a plain list of transactions says, through restarts and forgotten aborts`(seed: UInt64) throws
  {
    var random = SeededGenerator(seed: seed)
    var producers = try (0..<3).map { try world.start("\($0)") }
    var model: [(value: String, writer: Int, partition: PartitionNumber, commits: Bool?)] = []
    for step in 0..<80 {
      let writer = Int.random(in: 0..<3, using: &random)
      let open = model.indices.filter { model[$0].writer == writer && model[$0].commits == nil }
      switch Int.random(in: 0..<10, using: &random) {
      case 0:
        producers[writer] = try world.start("\(writer)")
        for place in open { model[place].commits = false }
      case 1...4 where !open.isEmpty:
        let commits = Bool.random(using: &random)
        try world.ask(.end(producers[writer], commits: commits), "\(writer)")
        for place in open { model[place].commits = commits }
      default:
        let partition = Bool.random(using: &random) ? Self.first : Self.second
        try world.write("\(step)", to: partition, by: producers[writer], "\(writer)")
        model.append(("\(step)", writer, partition, nil))
      }
      #expect(DerivedState(decodingForReplica: world.state.encodedForReplica()) == world.state)
      if Int.random(in: 0..<20, using: &random) == 0 {
        // The table and the manifest are the last parts of a checkpoint.
        var (checkpoint, table) = (world.state.encodedForReplica(), ByteBuffer())
        var forgetful = world.state.transactions
        forgetful.encode(into: &table)
        world.state.manifest.encode(into: &table)
        checkpoint.moveWriterIndex(to: checkpoint.writerIndex - table.readableBytes)
        forgetful.aborts = forgetful.aborts.mapValues(\.forgotten)
        forgetful.encode(into: &checkpoint)
        world.state.manifest.encode(into: &checkpoint)
        world.state = try #require(DerivedState(decodingForReplica: checkpoint))
      }
      for partition in [Self.first, Self.second] {
        let expected = model.filter { $0.partition == partition }.prefix { $0.commits != nil }.filter {
          $0.commits == true
        }
        try #require(try world.read(partition) == expected.map(\.value), "seed \(seed), step \(step)")
      }
    }
  }

  // MARK: Version 2 (KIP-890)

  private func finish(
    _ world: World, _ producer: ProducerEpoch, commits: Bool, surviving: Int = .max
  ) throws -> ProducerEpoch {
    try world.ask(.endAndAdvance(producer, commits: commits, unusedID: 99), surviving: surviving)
  }

  @Test(arguments: [false, true])
  func `A delayed end cannot end the next transaction, and a retry gets its answer again`(commits: Bool) throws {
    let world = World()
    let first = try world.start()
    try world.write("1", to: Self.first, by: first)
    let second = try finish(world, first, commits: commits)
    #expect(second == ProducerEpoch(id: first.id, epoch: 1))
    #expect(try finish(world, first, commits: commits) == second)
    #expect(throws: commits ? TransactionRefusal.notOpen : .timedOut) { try finish(world, first, commits: !commits) }
    try world.write("2", to: Self.first, by: second)
    #expect(throws: TransactionRefusal.fenced) { try finish(world, first, commits: commits) }
    #expect(try world.read(Self.first) == (commits ? ["1"] : []))
  }

  @Test func `An empty abort begins the next epoch, and an empty commit is refused`() throws {
    let world = World()
    let first = try world.start()
    #expect(throws: TransactionRefusal.notOpen) { try finish(world, first, commits: true) }
    #expect(try finish(world, first, commits: false).epoch == 1)
    #expect(try finish(world, first, commits: false).epoch == 1)
    #expect(throws: TransactionRefusal.fenced) { try world.ask(.add(first, [Self.first])) }
  }

  @Test func `A producer recovers from a timeout by aborting, unless another instance has started`() throws {
    let world = World()
    let (first, offsets) = (try world.start(), [Self.first: CommittedOffset(offset: 5)])
    try world.ask(.openAndMove(first, group: "g", offsets))
    world.now = world.now.advanced(by: .seconds(61))
    try world.ask(.expire)
    #expect(throws: TransactionRefusal.timedOut) { try world.ask(.openAndMove(first, group: "g", offsets)) }
    #expect(throws: TransactionRefusal.timedOut) { try finish(world, first, commits: true) }
    let second = try finish(world, first, commits: false)
    try world.ask(.openAndMove(second, group: "g", offsets))
    #expect(world.place == nil)
    let third = try finish(world, second, commits: true)
    #expect(world.place == 5)
    try world.write("1", to: Self.first, by: third)
    try world.start()
    #expect(throws: TransactionRefusal.fenced) { try finish(world, third, commits: false) }
  }

  @Test(arguments: [0, 1, 2]) func `A producer that runs out of epochs gets a new ID, wherever its leader dies`(
    surviving: Int
  ) throws {
    let world = World()
    let last = ProducerEpoch(id: 7, epoch: .max - 1)
    world.append(
      .transactionChange(.start(name: "a", last, previous: nil, timeoutMilliseconds: 1000), timestamp: world.now))
    try world.write("1", to: Self.first, by: last)
    _ = try finish(world, last, commits: true, surviving: surviving)
    let next = try finish(world, last, commits: true)
    #expect(next == ProducerEpoch(id: 99, epoch: 0))
    try world.write("2", to: Self.first, by: next)
    _ = try finish(world, next, commits: true)
    #expect(try world.read(Self.first) == ["1", "2"])
  }
}
