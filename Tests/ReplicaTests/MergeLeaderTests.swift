import NIOCore
import Raft
import Testing

@testable import CommitLog
@testable import LogFormat
@testable import ReplicaInterface
@testable import ReplicatedState
@testable import Replication

@Suite("The leader's decisions about merges") struct MergeLeaderTests {
  private static let mebibyte: UInt64 = 1 << 20
  private static let start = NIODeadline.uptimeNanoseconds(1_000_000_000)
  private static let time = Timestamp(milliseconds: 1_800_000_000_000)
  /// The first one leads.
  private static let peers = ["a", "b", "c"].map { Peer(id: NodeID($0), incarnation: LogIncarnation(high: 1, low: 1)) }
  private static let point = LogIndex(3)
  private static let file = MergedFile(point: point, number: 0, retentionClass: .cluster, bytes: 100, checksum: 1)
  private static let begin = MergeChange.begin(
    MergeJob(
      entries: TopicTable().neededFrom..<point, appendTimes: time...time, now: time, fileBytes: 1, maximumKeys: 1))

  private var leader = MergeLeader(
    MergeLeader.Settings(retention: RetentionPolicy(), interval: .seconds(60), segmentBytes: mebibyte, erasure: nil))

  /// A cluster with a topic whose three members have ample space; 8 MiB are required.
  private func observe(after changes: [MergeChange] = []) throws -> MergeLeader.Observation {
    let create = TopicChange.create(
      id: TopicID(high: 1, low: 1), name: try TopicName("t"), partitions: 1, settings: TopicSettings())
    let entries =
      [RecordBatch(clusterVersion: .newest), .topicChange(create, timestamp: Self.time)]
      + changes.map { .mergeChange($0, timestamp: Self.time) }
    var state = DerivedState()
    for (index, entry) in zip(UInt64(1)..., entries) {
      state.apply(entry.stamped(index: LogIndex(index), term: Term(1), baseOffset: Offset(0), appendTime: Self.time))
    }
    let end = LogEnd(nextIndex: LogIndex(UInt64(entries.count + 1)), nextOffset: Offset(0), lastTerm: Term(1))
    var report = MemberReport(
      incarnation: "", time: Self.time, freeBytes: 100 * Self.mebibyte, diskBytes: 100 * Self.mebibyte)
    report.files.completeAt = state.manifest.generation
    var observation = MergeLeader.Observation(
      committed: CommittedState(state, end: end),
      members: Raft.Configuration(
        clusterID: "c", members: Self.peers.map { Member(peer: $0, address: "", role: .voter) }),
      leader: Self.peers[0], reports: Dictionary(uniqueKeysWithValues: Self.peers.map { ($0, report) }))
    observation.retention = RetentionStatus()
    observation.retention?.ages = Ages(at: Self.time)
    return observation
  }

  /// - Parameter starts: The first entry of each member, or nil if it does not answer. Those from 3 on are needed.
  private func observe(starts: [UInt64?]) throws -> MergeLeader.Observation {
    var observation = try observe(after: [Self.begin, .finish(point: Self.point, [])])
    for (peer, start) in zip(Self.peers, starts) {
      observation.reports[peer]?.firstSegment = LogIndex(start ?? 0)..<LogIndex(9)
      observation.reports[peer]?.firstOffset = Offset(start ?? 0)
      if start == nil { observation.reports[peer] = nil }
    }
    return observation
  }

  /// - Parameter outcomes: of the members; nil: it is still merging.
  private func observeMerge(_ outcomes: [FileReport.Outcome?]) throws -> MergeLeader.Observation {
    var observation = try observe(after: [Self.begin])
    for case (let peer, let outcome?) in zip(Self.peers, outcomes) {
      observation.reports[peer]?.files.point = Self.point
      observation.reports[peer]?.files.outcome = outcome
    }
    if outcomes[0] != nil { observation.lastMerge = Self.point }
    return observation
  }

  /// Leaves out the reports that come with every round.
  private func summary(_ actions: [MergeLeader.Action]) -> [String] {
    actions.compactMap { action in
      switch action {
      case .setSpace(let space): space.pressure == .short ? "short at \(space.freeBytes / Self.mebibyte)" : nil
      case .handOver(let peer): "hand over to \(peer.id.name)"
      case .conclude(let change): change == .abandon ? "abandon" : "finish"
      case .reportDisagreement: "disagreement"
      case .plan: "plan"
      case .commit(let entries, _): entries.isEmpty ? nil : "commit \(entries.count)"
      case .reportErasure: nil
      }
    }
  }

  private mutating func decide(_ observation: MergeLeader.Observation, after seconds: Int64 = 0) -> [String] {
    let actions = leader.decide(observation, at: Self.start + .seconds(seconds))
    return summary(actions)
  }

  private mutating func request(
    _ observation: MergeLeader.Observation, after seconds: Int64 = 0
  ) throws -> MergeLeader.PlanRequest {
    let requests = leader.decide(observation, at: Self.start + .seconds(seconds)).compactMap { action in
      if case .plan(let request) = action { request } else { nil }
    }
    return try #require(requests.first)
  }

  private mutating func planNothing(_ observation: MergeLeader.Observation) throws {
    let request = try request(observation)
    let plan = MergePlanner(request.survey, request.limits, now: request.time).plan
    try #require(plan.pause != nil)
    _ = leader.planned(plan, request.survey, for: request, at: Self.start)
  }

  @Test(
    "space is what a quorum has at least",
    arguments: [
      ([100, 100, 1], ["plan"], .ample), ([100, 10, 1], ["plan"], .low),
      ([100, 7, 1], ["short at 7", "plan"], .short),
      ([100, nil, 1], ["short at 1", "plan"], .short), ([100, nil, nil], [], nil),
    ] as [([UInt64?], [String], DiskSpace.Pressure?)])
  mutating func space(free: [UInt64?], expected: [String], pressure: DiskSpace.Pressure?) throws {
    var observation = try observe()
    for (peer, free) in zip(Self.peers, free) {
      if let free {
        observation.reports[peer]?.freeBytes = free * Self.mebibyte
      } else {
        observation.reports[peer] = nil
      }
    }
    let actions = decide(observation)
    #expect(actions == expected)
    guard let pressure else { return }
    let limits = try request(observation).limits
    #expect(limits.pressure == pressure)
  }

  @Test(arguments: [100, 10, 1] as [UInt64])
  mutating func `Nothing is planned without a quorum's time, however short the space`(freeMebibytes: UInt64) throws {
    var observation = try observe()
    for peer in Self.peers { observation.reports[peer]?.freeBytes = freeMebibytes * Self.mebibyte }
    let withTime = decide(observation)
    observation.retention?.ages = nil
    let withoutTime = decide(observation)
    #expect(withTime.contains("plan") && !withoutTime.contains("plan"))
  }

  @Test(
    "segments wait for the slowest reader only while there is space",
    arguments: [(100, 2), (7, UInt64.max)] as [(UInt64, UInt64)])
  mutating func waiting(free: UInt64, wantedFrom: UInt64) throws {
    var observation = try observe()
    observation.wantedFrom = [LogIndex(3), LogIndex(2)]
    for peer in Self.peers { observation.reports[peer]?.freeBytes = free * Self.mebibyte }
    let limits = try request(observation).limits
    #expect(limits.wantedFrom == LogIndex(wantedFrom))
  }

  @Test("sorting waits for a voter that is away, unless memory for files is short", arguments: [false, true])
  mutating func sorting(needsFewerRuns: Bool) throws {
    var observation = try observe()
    observation.needsFewerRuns = needsFewerRuns
    for peer in Self.peers { observation.reports[peer]?.freeBytes = 10_000 * Self.mebibyte }
    for peer in Self.peers { observation.reports[peer]?.diskBytes = 10_000 * Self.mebibyte }
    observation.reports[Self.peers[2]] = nil
    let limits = try request(observation).limits
    #expect(limits.allowsSorting == needsFewerRuns)
  }

  @Test(
    "a leader that lacks files hands over to a member that has all, if there is one",
    arguments: [([true, true], "hand over to b"), ([false, true], "hand over to c"), ([false, false], "plan")])
  mutating func handOver(copies: [Bool], expected: String) throws {
    var observation = try observe(after: [Self.begin, .finish(point: Self.point, [Self.file])])
    observation.lackingFiles = [Self.file]
    for (peer, isCopy) in zip(Self.peers, [false] + copies) where !isCopy {
      observation.reports[peer]?.files.completeAt = nil
    }
    let actions = decide(observation)
    #expect(actions == [expected])
  }

  @Test(
    "a leader that has lost its oldest segments hands over to the voter that has most, and never plans",
    arguments: [
      ([5, 3, 3], ["hand over to b"]), ([5, 5, 4], ["hand over to c"]), ([5, 4, 3], ["hand over to c"]),
      ([5, 5, nil], []), ([5, 5, 5], []), ([4, 5, 5], []),
    ] as [([UInt64?], [String])])
  mutating func lostSegments(starts: [UInt64?], expected: [String]) throws {
    let observation = try observe(starts: starts)
    let actions = decide(observation)
    #expect(actions == expected)
  }

  @Test("a leader that has lost segments passes over a voter that cannot lead")
  mutating func lostSegmentsBesideFullDisk() throws {
    var observation = try observe(starts: [5, 3, 3])
    observation.refusing = [Self.peers[1]]
    let beside = decide(observation)
    observation.refusing = []
    observation.lagging = [Self.peers[1]]
    observation.reports[Self.peers[2]]?.freeBytes = 1
    let without = decide(observation)
    observation.reports[Self.peers[0]]?.freeBytes = 1
    let amongFullDisks = decide(observation)
    #expect(beside == ["hand over to c"] && without.isEmpty && amongFullDisks.last == "hand over to c")
  }

  @Test("a leader that has lost segments passes over a voter that lags or has damage")
  mutating func lostSegmentsBesideUnfitVoters() throws {
    var observation = try observe(starts: [5, 3, 4])
    observation.lagging = [Self.peers[1]]
    let besideLagging = decide(observation)
    observation.lagging = []
    observation.reports[Self.peers[1]]?.files.hasDamagedSegments = true
    let besideDamaged = decide(observation)
    #expect(besideLagging == ["hand over to c"] && besideDamaged == ["hand over to c"])
  }

  @Test("a leader that has lost segments plans nothing while only a learner has them")
  mutating func lostSegmentsBesideLearner() throws {
    var observation = try observe(starts: [5, 3, nil])
    observation.members = Raft.Configuration(
      clusterID: "c", members: zip(Self.peers, [.voter, .learner]).map { Member(peer: $0, address: "", role: $1) })
    let actions = decide(observation)
    #expect(actions.isEmpty && observation.holders == [Self.peers[1]])
  }

  @Test(
    "a loss is acceptable only if no member has the entries and there is no hold",
    arguments: [
      ([5, 5, nil], false, .acceptable), ([5, 6, 5], false, .acceptable), ([5, 5, 4], false, .copiesExist(on: ["c"])),
      ([5, 5, 5], true, .held),
    ] as [([UInt64?], Bool, LossReview.Outcome)])
  func acceptance(starts: [UInt64?], isHeld: Bool, expected: LossReview.Outcome) throws {
    let observation = try observe(starts: starts)
    var plan = LossAcceptance(end: LogIndex(5))
    #expect(LossReview(observation, plan, isHeld: isHeld).outcome == .nothingLost)
    plan.entries = [.topicChange(.moveStarts(log: Offset(5), index: plan.end, partitions: [:]), timestamp: Self.time)]
    #expect(LossReview(observation, plan, isHeld: isHeld).outcome == expected)
  }

  @Test(
    "a member that has lost segments is no copy",
    arguments: [
      ([3, 5, 5], ["a"]), ([5, 5, nil], []), ([5, 3, 6], ["b"]), ([5, 5, 5], []),
    ] as [([UInt64?], [String])])
  func copies(starts: [UInt64?], expected: [String]) throws {
    let observation = try observe(starts: starts)
    let copies = observation.fileReports.filter { $0.value.isCopy(of: observation.committed.state.manifest) }
    #expect(copies.keys.map(\.id.name).sorted() == expected)
  }

  @Test(
    "lost segments are merged only if the merge can be finished",
    arguments: [([3, 3, 3], 0), ([3, 5, 3], 5), ([3, 5, 6], 6), ([3, 5, nil], 0)] as [([UInt64?], UInt64)])
  mutating func repair(starts: [UInt64?], lostBefore: UInt64) throws {
    let observation = try observe(starts: starts)
    let limits = try request(observation).limits
    #expect(limits.lostBefore == LogIndex(lostBefore))
  }

  /// Plans a compaction with 75 MiB to spare, which grows by this much on the leader and fails on the other members.
  private mutating func failMerge(growth bytes: Int, after seconds: Int64 = 0) throws -> [String] {
    let request = try request(observe(), after: seconds)
    var survey = request.survey
    survey.state = try observe().committed.state
    let share = LogSurvey.Share(partition: PartitionNumber(1), bytes: 1, offsets: Offset(0)..<Offset(9))
    survey.segments = [
      LogSurvey.Segment(entries: LogIndex(1)..<Self.point, bytes: 1, times: Self.time...Self.time, shares: [share])
    ]
    _ = leader.planned(MergePlanner.Plan(), survey, for: request, at: Self.start + .seconds(seconds))
    var observation = try observeMerge([.made([Self.file]), .failed("too large"), .failed("too large")])
    observation.committed.state.manifest.point?.job.method = .keptCodecs
    observation.committed.state.manifest.point?.job.compactions = [
      share.partition: MergeJob.Compaction(end: Offset(9), tombstoneEnd: Offset(0))
    ]
    var growth = MergeGrowth()
    growth.begin(share.partition, replacing: 0)
    try growth.write(bytes)
    observation.lastGrowth = growth
    return decide(observation, after: seconds)
  }

  @Test(arguments: [(76, true), (74, false)])
  mutating func `A merge that fails for its growth makes only those runs wait`(mebibytes: Int, waits: Bool) throws {
    let actions = try failMerge(growth: mebibytes << 20)
    let limits = try request(observe()).limits
    #expect(actions == (waits ? ["abandon"] : ["disagreement", "abandon"]))
    #expect(limits.growingRuns == (waits ? [PartitionNumber(1): OffsetSet(Offset(0)..<Offset(9))] : [:]))
    #expect((limits.spaceBytes > 0) == waits)
  }

  @Test mutating func `Growing runs are tried again with more space, and after doubling waits`() throws {
    _ = try failMerge(growth: 76 << 20)
    var enlarged = try observe()
    for peer in Self.peers { enlarged.reports[peer]?.freeBytes = 200 * Self.mebibyte }
    var waits = [try request(enlarged).limits.growingRuns.count]
    for seconds: Int64 in [599, 600] { waits.append(try request(observe(), after: seconds).limits.growingRuns.count) }
    _ = try failMerge(growth: 76 << 20, after: 600)
    for seconds: Int64 in [1799, 1800] { waits.append(try request(observe(), after: seconds).limits.growingRuns.count) }
    #expect(waits == [0, 1, 0, 1, 0])
  }

  @Test mutating func `A waiting topic is reported until a plan without entries lacks it`() throws {
    let retry = MergePlanner.Plan(entries: [.mergeChange(Self.begin, timestamp: Self.time)])
    var reported: [Set<String>] = []
    for plan in [MergePlanner.Plan(waitingTopics: ["t"]), retry, MergePlanner.Plan()] {
      let request = try request(observe())
      _ = leader.planned(plan, request.survey, for: request, at: Self.start)
      reported.append(leader.waitingTopics)
    }
    #expect(reported == [["t"], ["t"], []])
  }

  @Test mutating func `A short time for segments writes little in the long run`() throws {
    var hurried: [Int64] = []
    for round: Int64 in 0..<100 {
      let request = try request(observe(), after: 60 * round)
      guard request.limits.followsSegmentTime else { continue }
      hurried.append(round)
      let plan = MergePlanner.Plan(hurriedBytes: 5 * Self.mebibyte)
      _ = leader.planned(plan, request.survey, for: request, at: Self.start + .seconds(60 * round))
    }
    #expect(hurried == [0, 1, 65])
  }

  @Test(
    "a merge ends when a quorum agrees and slow members have had their time",
    arguments: [
      ([.made([]), .made([]), .made([])], ["finish"], ["finish"]),
      ([.made([]), .made([]), .failed("")], ["finish"], ["finish"]),
      ([.made([]), .made([]), nil], [], ["finish"]),
      ([nil, .made([]), .made([])], [], []),
      ([.made([]), .failed(""), nil], [], []),
      ([.made([]), .made([file]), .failed("")], ["disagreement", "abandon"], ["disagreement", "abandon"]),
    ] as [([FileReport.Outcome?], [String], [String])])
  mutating func verdict(outcomes: [FileReport.Outcome?], atOnce: [String], later: [String]) throws {
    let observation = try observeMerge(outcomes)
    let actions = [decide(observation), decide(observation, after: 9), decide(observation, after: 10)]
    #expect(actions == [atOnce, atOnce, later])
  }

  @Test("members with another codec get time to copy the leader's result, from when they have their own")
  mutating func otherCodecs() throws {
    var job = MergeJob(
      entries: TopicTable().neededFrom..<Self.point, appendTimes: Self.time...Self.time, now: Self.time, fileBytes: 1,
      maximumKeys: 1)
    job.method = .keptCodecs
    job.compactions[PartitionNumber(1)] = .init(end: Offset(1), tombstoneEnd: Offset(0))
    func observe(_ others: FileReport.Outcome?) throws -> MergeLeader.Observation {
      var observation = try observeMerge([.made([]), others, others])
      observation.committed.state.manifest.point?.job = job
      observation.lastResult = []
      return observation
    }
    let (working, differing) = try (observe(nil), observe(.made([Self.file])))
    let actions = [
      decide(working), decide(differing, after: 100), decide(differing, after: 129), decide(differing, after: 130),
    ]
    #expect(actions == [[], [], [], ["finish"]])
  }

  @Test("a member that accepts no entries holds up no merge, and its space does not count")
  mutating func refusingMember() throws {
    var (merging, idle) = (try observeMerge([.made([]), .failed(""), nil]), try observe())
    (merging.refusing, idle.refusing) = ([Self.peers[2]], [Self.peers[2]])
    idle.reports[Self.peers[1]]?.freeBytes = 7 * Self.mebibyte
    let actions = [decide(merging), decide(idle)]
    #expect(actions == [["disagreement", "abandon"], ["short at 7", "plan"]])
  }

  @Test("after an abandoned merge nothing is written for one interval")
  mutating func caution() throws {
    _ = decide(try observeMerge([.failed(""), .failed(""), .failed("")]))
    let observation = try observe(after: [Self.begin, .abandon])
    let (during, afterwards) = (try request(observation, after: 59), try request(observation, after: 60))
    #expect(during.limits.spaceBytes == 0)
    #expect(afterwards.limits.spaceBytes == 99 * Self.mebibyte)
  }

  @Test("nothing is decided before the hold is known, and a hold abandons the merge under way")
  mutating func hold() throws {
    var (merging, idle) = (try observeMerge([.made([]), .made([]), .made([])]), try observe())
    (merging.retention, idle.retention) = (nil, nil)
    let unknown = decide(merging) + decide(idle)
    #expect(unknown.isEmpty)
    var held = RetentionStatus()
    held.ages = Ages(at: Self.time)
    held.isHeld = true
    (merging.retention, idle.retention) = (held, held)
    let (actions, limits) = (decide(merging), try request(idle).limits)
    #expect(actions == ["abandon"])
    #expect(limits.isHeld)
  }

  @Test("a merge of stored files waits for the leader's upload, and for no other member")
  mutating func rewrite() throws {
    var observation = try observeMerge([.made([Self.file]), .failed(""), .failed("")])
    observation.rewrite = FileKeeper.Rewrite(point: Self.point, files: [Self.file])
    let waiting = decide(observation, after: 60)
    observation.rewrite?.folder = RemoteFolder(url: "s3://b", name: "c")
    let uploaded = decide(observation, after: 60)
    #expect(waiting.isEmpty && uploaded == ["commit 2"])
  }

  @Test("a leader without an archive hands over to a member that has one")
  mutating func withoutArchive() throws {
    var observation = try observe(after: [Self.begin, .finish(point: Self.point, [Self.file])])
    observation.lacksArchive = true
    for peer in Self.peers.prefix(2) { observation.reports[peer]?.files.completeAt = nil }
    let actions = decide(observation)
    #expect(actions == ["hand over to c"])
  }

  @Test("an empty plan is not made again until the log changes or the node has stepped down")
  mutating func idling() throws {
    let observation = try observe()
    try planNothing(observation)
    let (same, changed) = (decide(observation, after: 60), decide(try observe(after: [.endSegment]), after: 60))
    #expect(same.isEmpty)
    #expect(changed == ["plan"])
    let hasReported = [leader.stepDown(), leader.stepDown()]
    #expect(hasReported == [true, false])
    let again = decide(observation)
    #expect(again == ["plan"])
  }

  @Test(
    "the next round comes soon while a member is missing or space is short",
    arguments: [(3, 100, 60), (2, 100, 1), (3, 7, 1)] as [(Int, UInt64, Int64)])
  mutating func nextRound(answering: Int, free: UInt64, seconds: Int64) throws {
    var observation = try observe()
    for peer in Self.peers { observation.reports[peer]?.freeBytes = free * Self.mebibyte }
    for peer in Self.peers.dropFirst(answering) { observation.reports[peer] = nil }
    try planNothing(observation)
    let next = leader.nextRound
    #expect(next == Self.start + .seconds(seconds))
  }
}
