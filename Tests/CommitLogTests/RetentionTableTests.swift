import LogFormat
import NIOCore
import ReplicatedState
import Testing

@Suite struct RetentionTableTests {
  private static let time = Timestamp(microseconds: 9)
  private static let hold = RetentionHold(.requested, until: 500, term: 4, sequence: 2)

  private struct History {
    var state = DerivedState()
    private var index = LogIndex(0)

    /// The leader of term 6 of cluster "a" has adopted `hold`.
    init(_ version: ClusterVersion = .version4, hold: RetentionHold? = RetentionTableTests.hold) {
      apply(RecordBatch(clusterVersion: version))
      run(.adopt(cluster: "a", term: Term(6), hold: hold, erasedBefore: time))
      run(.requestErasure(before: LogIndex(1)))
    }

    mutating func apply(_ entry: RecordBatch) {
      index = index.advanced(by: 1)
      state.apply(entry.stamped(index: index, term: Term(6), baseOffset: Offset(0), appendTime: time))
    }

    /// - Returns: the number of entries.
    @discardableResult
    mutating func run(_ command: RetentionCommand) -> Int {
      let entries = (try? command.entries(in: state, at: time, maximumEntryBytes: 1024)) ?? []
      for entry in entries { apply(entry) }
      return entries.count
    }
  }

  @Test(arguments: [nil] + RetentionHold.State.allCases)
  func `The table survives its entry, a checkpoint and a snapshot`(holdState: RetentionHold.State?) {
    let hold = holdState.map { RetentionHold($0, until: 500, term: 4, sequence: 2) }
    let state = History(hold: hold).state
    #expect(state.retention.hold == hold && state.retention.erasedBefore == Self.time)
    #expect(state.retention.requestedIndex == LogIndex(1) && state.retention.requestedAt?.microseconds == 0)
    #expect(DerivedState(decodingForReplica: state.encodedForReplica()) == state)
    let small = state.encodedWithRows(omitsLargeTables: true).bytes
    #expect(DerivedState(decoding: small, maximumAppendTime: Self.time, omitsLargeTables: true) == state)
  }

  @Test func `Bytes that are cut, too long or unknown are refused`() {
    let bytes = Array(buffer: History().state.retention.encoded())
    #expect(bytes.count - "a".count + Int(UInt16.max) == RetentionTable.maximumEncodedBytes)
    var invalid = bytes.indices.map { Array(bytes[..<$0]) } + [bytes + [0]]
    // The hold's state, and the byte before the last time.
    for position in [11, bytes.count - 9] {
      invalid.append(bytes)
      invalid[invalid.count - 1][position] = 5
    }
    for bytes in invalid {
      #expect(throws: TopicFormatError.self) { try RetentionTable(decoding: ByteBuffer(bytes: bytes)) }
    }
  }

  @Test func `Version 3 ignores the entries and has no section`() {
    var history = History(.version3)
    #expect(history.state.retention == RetentionTable())
    let before = history.state.encoded().readableBytes
    history.apply(RecordBatch(clusterVersion: .version4))
    var tables = RetentionTable().encoded()
    QueueTable().encode(into: &tables)
    #expect(history.state.encoded().readableBytes == before + 2 * 8 + tables.readableBytes)
  }

  @Test func `A repeated or outdated command makes no entry`() {
    var history = History()
    let commands: [RetentionCommand] = [
      .setHold(RetentionHold(.resumed, until: 500)), .requestErasure(before: LogIndex(3)),
      .finishErasure(before: LogIndex(3), time: Self.time),
    ]
    let outdated: [RetentionCommand] = [
      .requestErasure(before: LogIndex(2)), .finishErasure(before: LogIndex(0), time: Timestamp(microseconds: 1)),
      .adopt(cluster: "a", term: Term(7), hold: Self.hold, erasedBefore: nil),
    ]
    let counts = (commands + commands + outdated).map { history.run($0) }
    #expect(counts == [1, 1, 1, 0, 0, 0, 0, 0, 0])
  }

  @Test(arguments: [hold, nil])
  func `A note counts only if it is from after the adoption`(adopted: RetentionHold?) {
    let table = History(hold: adopted).state.retention
    for term: UInt64 in [0, 5, 6, 7] {
      let noted = RetentionHold(.resumed, until: 900, term: term, sequence: 3)
      #expect(table.hold(withNoted: noted, in: "a") == (term < 6 ? adopted : noted))
    }
  }

  /// The backup's hold ends on day 102, and the clock steps on day 100 or 105. The restore holds for a day from then.
  @Test(arguments: [(105, -30, false), (100, -30, true), (100, 30, true), (105, 30, false)])
  func `A restore compares the holds by what is left of them`(day: Int64, step: Int64, keepsOld: Bool) {
    let daySeconds = RetentionHold.defaultSeconds
    let old = RetentionHold(.requested, until: 102 * daySeconds, term: 6, sequence: 1)
    var clocks = ClockHistory()
    clocks.run(until: Timestamp(milliseconds: day * daySeconds * 1000))
    clocks.step(to: Timestamp(milliseconds: (day + step) * daySeconds * 1000), hold: old)
    let restored = RetentionHold(.restored, until: (day + step + 1) * daySeconds)
    var history = History(hold: old)
    history.run(
      .adopt(
        cluster: "b", term: Term(9), hold: restored, erasedBefore: nil, clocks: clocks))
    #expect(history.state.retention.hold == (keepsOld ? old : restored))
  }

  @Test(arguments: [(RetentionHold.State.requested, 900, 900), (.requested, 100, 500), (.resumed, 900, 500)])
  func `A restore holds, and keeps a longer hold of its backup`(state: RetentionHold.State, until: Int, kept: Int) {
    var history = History(hold: RetentionHold(state, until: Int64(until), term: 6, sequence: 1))
    let restored = RetentionHold(.restored, until: 500)
    history.run(.adopt(cluster: "b", term: Term(9), hold: restored, erasedBefore: nil))
    let table = history.state.retention
    #expect(table.hold?.until == Int64(kept) && table.hold?.wasEnded == false && table.erasedBefore == Self.time)
  }
}
