import KafkaClient
import LogFormat
import NIOCore
import ReplicaInterface
import ReplicatedState
import Testing

@testable import Mirror

/// A promotion cannot be undone, so whatever it cannot prove stops it, and `check` says so beforehand.
@Suite struct PromotionProofTests {
  private let world = World(seed: 1)
  private let orders = KafkaPartition("orders", 0)
  private static let read = ACL(.allow, principal: "User:ann", .read, on: .topic, "orders")

  init() async { await add("orders", id: 1) }

  private func add(_ topic: String, id: UInt8, values: [String] = ["a", "b", "c"], compressed: Bool = false) async {
    await world.perform { world in
      var partition = SourcePartition()
      for value in values { partition.append([("k", value)], at: 1, by: nil, compressed: compressed) }
      world.topics[topic] = World.Topic(id: id, partitions: [partition])
    }
  }

  private func copy(_ link: MirrorLink) async throws {
    for var lane in try await TopicSync(link).layout().lanes(link) {
      for _ in 0..<5 { try await Lane.write(try await lane.read(), link) }
    }
  }

  /// The proof, or why there is none.
  private func promote(_ link: MirrorLink? = nil, isSelectionKnown: Bool = true) async throws -> String {
    let link = link ?? world.link()
    var (promotion, proof) = (Promotion(quiet: .zero, isSelectionKnown: isSelectionKnown), [String]())
    try await copy(link)
    do {
      let attempt = try await Copier(link).attempt(&promotion) { proof = $0 }
      if case .waiting(let reason) = attempt { return reason }
    } catch let error as MirrorError { return error.description }
    return proof.joined(separator: "\n")
  }

  private var names: [String] { get async { await world.state.topics.topicsByName.map(\.name.rawValue) } }

  @Test func `The proof names the pattern, each topic's ends, each group and the rights`() async throws {
    await add("other", id: 2)
    await world.perform { [orders] in $0.offsets = ["billing": [orders: 2], "lost": [orders: 9]] }
    #expect(
      try await promote(world.link(topics: .pattern("ord.*"))) == """
        proved: every topic of the source that 'ord.*' matches is here; topics that are not selected: 1
        proved: topic orders ends at 3 on both sides
        proved: no transaction is open, and the ends have stood still for 0.0 seconds
        proved: group billing gets the source's offsets
        proved: group lost gets the source's offsets, but the end in orders-0
        rights: none are copied, so only this cluster's own apply
        """)
  }

  @Test func `Without the pattern, another topic at the source stops it`() async throws {
    await add("orders-eu", id: 2)
    #expect(
      try await promote(world.link(topics: .names(["orders"])), isSelectionKnown: false).contains(
        "(orders-eu): give --topics"))
  }

  @Test func `A group that is further at the source than it has committed here stops it`() async throws {
    try await copy(world.link())
    try await world.submit(.group("billing", .offsets([PartitionNumber(1): CommittedOffset(offset: 1)])))
    await world.perform { [orders] in $0.offsets["billing"] = [orders: 3] }
    #expect(try await world.link().groups().groups.map(\.lag) == [2])
    #expect(
      try await promote().hasPrefix("group billing: it has committed offset 1 of orders-0 here, and 3 at the source"))
  }

  @Test func `A share group's start is copied first, and a refusal or a start of its own stops it`() async throws {
    await add("idle", id: 2)
    await world.perform { [orders] in
      ($0.shareGroups, $0.shareStarts) = (["workers"], [orders: 2, KafkaPartition("idle", 0): -1])
      $0.queueRefusals = ["workers": "no space"]
    }
    #expect(try await promote().hasPrefix("group workers: this cluster refuses its start: no space"))
    await world.perform { $0.queueRefusals = [:] }
    try await world.link().copyOffsets()
    await world.perform { [orders] in
      $0.queueStarts[0].isCommittedHere = true
      $0.shareStarts[orders] = 9
    }
    #expect(try await promote().hasPrefix("group workers: it has its own start at offset 2 of orders-0 here, and 9"))
    await world.perform { $0.queueStarts = [] }
    let proof = try await promote()
    #expect(proof.contains("workers gets the source's offsets, but the end in orders-0"), "\(proof)")
    #expect(proof.contains("no start for it in idle-0"), "\(proof)")
    let view = await world.view(withOffsets: true)
    #expect(view.queueStarts?.map(\.offset) == [Offset(3)] && view.offsets.isEmpty)
    #expect(try await world.link().groups().queueChanges.isEmpty)
  }

  @Test func `A promoted topic that is deleted does not come back, not even after its purge and a restart`()
    async throws
  {
    await add("other", id: 2)
    _ = try await promote(world.link(topics: .pattern("orders")))
    let id = try #require(await world.view(withOffsets: false).topics.first?.id)
    try await world.submit(.topic(.softDelete(id: id)))
    _ = try await Copier(world.link()).survey([], after: Copier.Survey())
    try await world.submit(.topic(.delete(id: id)))
    try await copy(world.link())
    #expect(await names == ["other"])
  }

  @Test func `A report says how long ago the source told its ends`() async throws {
    let copier = try await Copier(world.link(topics: .pattern("ord.*")))
    let first = try await copier.survey([], after: Copier.Survey())
    await world.perform { $0.isSourceDown = true }
    world.clock.advance(by: 30_000)
    let report = try await copier.survey([], after: first).report
    #expect(report.ageOfLag(reported: .seconds(1)) == .seconds(31) && report.scope?.topics == "ord.*")
  }

  @Test func `ACLs and quotas are followed until the promotion, and one that cannot be stored is left out`()
    async throws
  {
    let (byName, own) = (
      ACL(.allow, principal: "User:bob", host: "till.example.com", .write, on: .topic, "orders"),
      ACL(.allow, principal: "User:eve", .read, on: .topic, "own")
    )
    await world.perform {
      ($0.sourceACLs, $0.rights.acls) = ([Self.read, byName], [own])
      $0.sourceQuotas = [KafkaQuota(entity: [("user", "ann")], key: "producer_byte_rate", value: 1000)]
    }
    let sync = RightsSync(world.link(copiesACLs: true))
    func next(_ acls: [ACL]) async throws -> Set<ACL> {
      await world.perform { $0.sourceACLs = acls }
      world.clock.advance(by: 60_000)
      _ = try await sync.sync()
      return await world.rights.acls
    }
    #expect(try await sync.sync() == ["copied 1 ACL", "copied 1 quota"])
    #expect(await world.rights.quotas.map { "\($0) \($1)" } == ["producer_byte_rate of user ann 1000.0"])
    #expect(try await next([]) == [own])
    #expect(try await next([Self.read]) == [own, Self.read])
    #expect(try await promote(world.link(copiesACLs: true)).hasSuffix("are those of the source"))
    #expect(try await next([]) == [own, Self.read])
  }

  @Test func `A restarted copier leaves the rights of promoted topics alone`() async throws {
    await add("other", id: 2)
    _ = try await promote(world.link(topics: .pattern("orders")))
    try await copy(world.link())
    let other = ACL(.allow, principal: "User:ann", .read, on: .topic, "other")
    let closing = ACL(.deny, principal: "User:*", .write, on: .topic, "orders")
    await world.perform { $0.sourceACLs = [Self.read, closing, other] }
    #expect(try await RightsSync(world.link(copiesACLs: true)).sync() == ["copied 1 ACL"])
    #expect(await world.rights.acls == [other])

    _ = try await promote(world.link(copiesACLs: true))
    await world.perform {
      $0.rights.acls = []
      $0.sourceQuotas = [KafkaQuota(entity: [("user", "ann")], key: "producer_byte_rate", value: 1000)]
    }
    #expect(try await RightsSync(world.link(copiesACLs: true)).sync() == [])
    #expect(await world.rights.acls == [])
  }

  @Test func `A new topic at the source brings back no right that was revoked here`() async throws {
    _ = try await promote()
    await add("orders-eu", id: 2)
    try await copy(world.link())
    let own = ACL(.allow, principal: "User:bob", .read, on: .topic, "orders-eu")
    await world.perform {
      $0.sourceACLs = [
        own, ACL(.allow, principal: "User:bob", .read, on: .topic, "ord", .prefixed),
        ACL(.allow, principal: "User:bob", .read, on: .group, "*"),
      ]
      $0.sourceQuotas = [KafkaQuota(entity: [("user", "bob")], key: "producer_byte_rate", value: 1000)]
    }
    #expect(try await RightsSync(world.link(copiesACLs: true)).sync() == ["copied 1 ACL"])
    #expect(await world.rights.acls == [own])
    #expect(try await promote(world.link(copiesACLs: true)).contains("is only at the source"))
  }

  /// Promotes `orders` and leaves `orders-eu` closed.
  /// - Returns: a copier's round, from the source's ACLs to those here.
  private func promoteInPart() async throws -> ([ACL]) async throws -> Set<ACL> {
    _ = try await promote()
    await add("orders-eu", id: 2)
    try await copy(world.link())
    let sync = RightsSync(world.link(copiesACLs: true))
    return { acls in
      await world.perform { $0.sourceACLs = acls }
      world.clock.advance(by: 60_000)
      _ = try await sync.sync()
      return await world.rights.acls
    }
  }

  private static func deny(_ name: String, _ pattern: ACL.PatternType = .literal) -> ACL {
    ACL(.deny, principal: "User:fay", .read, on: .topic, name, pattern)
  }

  private static func allow(_ name: String, _ pattern: ACL.PatternType = .literal) -> ACL {
    ACL(.allow, principal: "User:*", .read, on: .topic, name, pattern)
  }

  @Test(arguments: [deny("ord", .prefixed), deny("*")], [false, true])
  func `A denial that covers a promoted topic still protects the others`(denial: ACL, isRunning: Bool) async throws {
    let next = try await promoteInPart()
    let open = Self.allow("orders-eu")
    if isRunning { #expect(try await next([]) == []) }
    #expect(try await next([open, denial]) == [open, Self.deny("orders-eu")])
    #expect(try await next([open]) == [open])
    _ = try await next([open, denial])
    await add("orders-us", id: 3)
    try await copy(world.link())
    let all: Set = [open, Self.deny("orders-eu"), Self.deny("orders-us")]
    #expect(try await next([open, denial]) == all)
    #expect(try await promote(world.link(copiesACLs: true)).hasSuffix("are those of the source"))
    #expect(try await next([]) == all)
  }

  @Test func `A permission brings its denials, also for names that are not copied`() async throws {
    let next = try await promoteInPart()
    let open = Self.allow("orders-", .prefixed)
    let source = [open, Self.deny("ord", .prefixed), Self.deny("orders-secret"), Self.deny("pay")]
    let first: Set = [open, Self.deny("orders-", .prefixed), Self.deny("orders-eu"), Self.deny("orders-secret")]
    #expect(try await next(source) == first)
    #expect(try await next(source + [Self.allow("pay")]) == first.union([Self.allow("pay"), Self.deny("pay")]))
    #expect(try await promote(world.link(copiesACLs: true)).hasSuffix("are those of the source"))
  }

  @Test func `A permission that stays for a promoted topic keeps its exceptions`() async throws {
    let next = try await promoteInPart()
    let both = [Self.allow("*"), Self.deny("orders-eu")]
    await world.perform { $0.rights.acls = Set(both) }
    #expect(try await next(both) == Set(both))
    #expect(try await next([]) == Set(both))
    #expect(try await promote(world.link(copiesACLs: true)).contains("is only here"))
  }

  @Test func `A denial that is here as a whole is not narrowed, and one that is missing for a topic is named`() {
    let source = Rights(acls: [Self.deny("*")])
    #expect(source.firstChanges(at: .init(closed: ["a"], promoted: ["b"], here: source.acls)).isEmpty)
    #expect(
      source.differences(from: Rights(acls: [Self.deny("a")]), for: ["a", "b"]) == [
        "the ACL '\(Self.deny("*"))' is only at the source"
      ])
  }

  @Test(arguments: [("sales", true), ("orders-old", false)])
  func `A renamed topic keeps the denial of its prefix`(name: String, needsOwnACL: Bool) async throws {
    let denial = ACL(.deny, principal: "User:fay", .read, on: .topic, "ord", .prefixed)
    await world.perform { $0.sourceACLs = [denial] }
    let source = RenamedSource(world, renames: ["orders": name], copied: [])
    _ = try await source.cluster()
    let own = needsOwnACL ? [ACL(.deny, principal: "User:fay", .read, on: .topic, name)] : []
    #expect(try await source.acls().compactMap { ACL($0) } == [denial] + own)
  }

  @Test func `An ACL that was revoked while no copier ran stops it`() async throws {
    await world.perform { $0.rights.acls = [Self.read] }
    #expect(try await promote(world.link(copiesACLs: true)).hasPrefix("the ACL '\(Self.read)' is only here"))
  }

  @Test func `A topic named log moves under another name, which later commands find by its ID`() async throws {
    await add("log", id: 2)
    await world.perform { $0.offsets["billing"] = [KafkaPartition("log", 0): 2] }
    #expect(try await promote().contains("--rename log=NAME"))
    func link(_ renames: [String: String]) async -> MirrorLink {
      let source = RenamedSource(world, renames: renames, copied: await world.view(withOffsets: false).topics)
      return MirrorLink(source: source, target: world, options: world.link().options)
    }
    try await copy(await link(["log": "old.log"]))
    #expect(try await promote(await link([:])).contains("topic old.log ends at 3"))
    #expect(await world.view(withOffsets: true).offsets.map(\.offset) == [Offset(2)])
    await #expect(throws: KafkaClientError.self) { try await link(["log": "orders"]).status() }
  }

  @Test func `A check finds large records behind the first batch, and groups that cannot move whole`() async throws {
    await add("packed", id: 2, values: ["a", String(repeating: "x", count: 5000)], compressed: true)
    await add("wide", id: 3, values: ["a", "b", String(repeating: "x", count: 600)])
    await add("left", id: 4)
    await world.perform { [orders] in
      ($0.offsets, $0.shareGroups) = (["billing": [orders: 9, KafkaPartition("left", 0): 1]], ["workers"])
      $0.shareStarts = [orders: 2]
    }
    let link = world.link(topics: .pattern("orders|packed|wide"))
    let check = try await link.check(readBytes: .max)
    let expected = [
      "packed: partition 0: the record at offset 1 has 5001 bytes", "wide: partition 0: the batch at offset 2 has",
      "group billing also reads left", "group billing stands beyond the end of orders-0",
      "group workers is a share group",
    ]
    let found = check.problems(withFreeBytes: .max) + check.groupNotes
    #expect(found.count == expected.count && zip(found, expected).allSatisfy { $0.hasPrefix($1) }, "\(found)")
    // The scan of `wide` ends at the batch that would stall its copy.
    #expect(check.unreadPartitions == 1)
    #expect(try await world.link(topics: .pattern("orders|packed")).check(readBytes: .max).unreadPartitions == 0)
  }

  @Test func `A batch that is cut by the start keeps LogAppendTime`() throws {
    var builder = TopicBatch.Builder()
    for _ in 0..<3 { builder.append(key: nil, value: ByteBuffer(string: "v"), timestamp: Timestamp(milliseconds: 1)) }
    let whole = builder.finish().withAppendTime(Timestamp(milliseconds: 77))
    let fetched = KafkaFetched(start: 1, stableEnd: 3, end: 3, aborted: [], batches: whole.buffer)
    let cut = try #require(
      FetchTranslation(fetched, from: Offset(1), budget: 1000, maximumBatchBytes: 1000).batches.first)
    #expect(cut.count == 2 && cut.hasAppendTime && cut.maximumTimestamp == Timestamp(milliseconds: 77))
  }
}
