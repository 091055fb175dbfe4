import KubernetesClient
import ProgLogClient
import Testing

@testable import Operator

/// Tests the plan for the topics of log `team/log`, which grants `shop.` to namespace `shop`.
@Suite struct TopicPlanTests {
  private static let log = KubernetesObject(["metadata": ["name": "log", "namespace": "team", "uid": "u"]])
  private static let grants = [ProgLogSpec.Grant(namespace: "shop", prefix: "shop.")]

  private func resource(_ key: String, age: Int = 0, _ spec: JSONValue = [:]) -> KubernetesObject {
    let names = key.split(separator: "/").map(String.init)
    return KubernetesObject([
      "metadata": [
        "namespace": .string(names[0]), "name": .string(names[1]),
        "creationTimestamp": .string("2026-01-0\(9 - age)T00:00:00Z"),
      ], "spec": JSONValue.object(["log": ["name": "log", "namespace": "team"]]).merging(spec),
    ])
  }

  private func topic(
    _ name: String, partitions: Int = 1, retention: TopicRetention = TopicRetention(), owner: String? = nil
  ) -> TopicDescription {
    TopicDescription(
      name: name, id: "id-\(name)", partitions: (0..<partitions).map { _ in .init(offsets: 0..<5, appendedBytes: 9) },
      retention: retention, owner: owner)
  }

  /// With every namespace listed that the plan asks for.
  private func plan(
    _ resources: [KubernetesObject], _ topics: [TopicDescription] = [], pending: [PendingDeletion] = [],
    time: Int64 = 1000, isRestored: Bool = false
  ) -> TopicPlan {
    let clusterID = isRestored ? "restored" : Planner.clusterID(of: Identity(Self.log))
    var input = TopicPlan.Input(
      log: Self.log, grants: Self.grants, resources: resources, topics: .known(topics, clusterID: clusterID),
      pending: pending, time: time)
    while let namespace = TopicPlan(input).deletions.unconfirmed.first { input.confirm(namespace, resources) }
    return TopicPlan(input)
  }

  /// For people: a line for each resource.
  private func transcript(_ plan: TopicPlan) -> [String] {
    plan.verdicts.sorted { "\($0.key)" < "\($1.key)" }.map { key, verdict in
      switch verdict {
      case .refused(let refusal): "\(key): \(refusal.reason.rawValue)"
      case .changing(let change): "\(key): \(change)"
      case .held(let change): "\(key): held back: \(change)"
      case .served(let topic, _, _): "\(key): serves \(topic.name)"
      }
    }
  }

  private let mine = "ProgLogTopic shop/orders, whenDeleted: Retain"

  @Test("a topic that is to be adopted waits for a mirror that follows it in the same file")
  func beforeItsMirror() throws {
    let resources = [resource("team/copy", ["adopt": true]), resource("team/own")]
    let applied = try #require(resources[0].creationTime.flatMap(OperatorClock.seconds(of:)))
    #expect(
      transcript(plan(resources, time: applied + 1)) == [
        "team/copy: AwaitingMirror", "team/own: create topic 'own' with 1 partition",
      ])
    #expect(plan(resources, time: applied + TopicPlan.mirrorWait).changes.count == 2)
  }

  @Test("a topic that is not there is created, with the name of its resource where no other is given")
  func creation() throws {
    let plan = plan([
      resource("shop/orders", ["topic": "shop.orders", "partitions": 3, "retentionAge": "7d"]), resource("team/audit"),
    ])
    #expect(
      transcript(plan) == [
        "shop/orders: create topic 'shop.orders' with 3 partitions",
        "team/audit: create topic 'audit' with 1 partition",
      ])
    #expect(
      plan.changes.first
        == .create(
          try TopicSpec(of: resource("a/b", ["topic": "shop.orders", "partitions": 3, "retentionAge": "168h"])),
          owner: TopicOwner(ObjectKey(namespace: "shop", name: "orders"), whenDeleted: .retain)))
  }

  @Test("one that is as the spec asks is left alone, and what differs is changed")
  func changes() {
    let age = TopicRetention(age: .seconds(60))
    let cases: [(JSONValue, TopicDescription, String)] = [
      ([:], topic("shop.orders", owner: mine), "serves shop.orders"),
      (["retentionAge": "1m"], topic("shop.orders", retention: age, owner: mine), "serves shop.orders"),
      (["partitions": 3], topic("shop.orders", owner: mine), "change topic 'shop.orders': 3 partitions"),
      ([:], topic("shop.orders", retention: age, owner: mine), "change topic 'shop.orders': its retention"),
      (["whenDeleted": "Delete"], topic("shop.orders", owner: mine), "change topic 'shop.orders': its owner"),
      (["partitions": 1], topic("shop.orders", partitions: 2, owner: mine), "FewerPartitions"),
      (
        [:], topic("shop.orders", partitions: 2, retention: age, owner: mine),
        "change topic 'shop.orders': its retention"
      ),
      (["adopt": true], topic("shop.orders", partitions: 2, retention: age), "FewerPartitions"),
      ([:], topic("shop.orders"), "TopicExists"),
      (["adopt": true], topic("shop.orders"), "change topic 'shop.orders': its owner"),
      (["adopt": true], topic("shop.orders", owner: "terraform"), "TopicOwned"),
      ([:], topic("shop.orders", owner: "ProgLogTopic shop/old, whenDeleted: Delete"), "TopicOwned"),
      (
        ["adopt": true], topic("shop.orders", owner: "ProgLogTopic shop/old, whenDeleted: Delete"),
        "change topic 'shop.orders': its owner"
      ),
    ]
    for (spec, topic, expected) in cases {
      var spec = spec
      spec["topic"] = "shop.orders"
      #expect(transcript(plan([resource("shop/orders", spec)], [topic])) == ["shop/orders: \(expected)"], "\(spec)")
    }
  }

  @Test("a namespace has the topics that it was granted, and no other")
  func grants() {
    let cases: [(String, String, String)] = [
      ("shop", "shop.a", "create topic 'shop.a' with 1 partition"), ("shop", "shop", "NotGranted"),
      ("shop", "orders", "NotGranted"), ("other", "shop.a", "NotGranted"), ("shop", "log", "NotGranted"),
      ("team", "anything", "create topic 'anything' with 1 partition"), ("team", "log", "Reserved"),
      ("team", "or ders", "InvalidSpec"),
    ]
    for (namespace, topic, expected) in cases {
      #expect(
        transcript(plan([resource("\(namespace)/x", ["topic": .string(topic)])])) == ["\(namespace)/x: \(expected)"])
    }
  }

  @Test(
    "of two resources for one topic the one that has it keeps it, else the oldest; who was granted nothing is none of them"
  )
  func rivals() {
    let spec: JSONValue = ["topic": "shop.a"]
    let rivals = [
      resource("shop/old", age: 2, spec), resource("shop/orders", age: 1, spec), resource("other/first", age: 3, spec),
    ]
    #expect(
      transcript(plan(rivals)) == [
        "other/first: NotGranted", "shop/old: create topic 'shop.a' with 1 partition", "shop/orders: TopicOwned",
      ])
    #expect(
      transcript(plan(rivals, [topic("shop.a", owner: mine)])) == [
        "other/first: NotGranted", "shop/old: TopicOwned", "shop/orders: serves shop.a",
      ])
  }

  private func marked(_ name: String = "shop.a", _ policy: String = "Delete") -> TopicDescription {
    topic(name, owner: "ProgLogTopic shop/orders, whenDeleted: \(policy)")
  }

  @Test("a topic goes with its resource if that said so, and after ten minutes")
  func deletion() {
    #expect(plan([], [marked("shop.a", "Retain")], time: 9999).deletions.pending == [])
    let first = plan([], [marked()], time: 1000)
    #expect(
      first.actions == [] && first.deletions.pending.map(\.time) == [1600]
        && first.deletions.delay(after: 1000) == .seconds(600))
    let second = plan([], [marked()], pending: first.deletions.pending, time: 1599)
    #expect(second.actions == [] && second.deletions.delay(after: 1599) == .seconds(1))
    let third = plan([], [marked()], pending: second.deletions.pending, time: 1600)
    #expect(third.actions == ["delete topic 'shop.a' of shop/orders"])
  }

  @Test("a deletion whose time has come yields to whatever the present resources say")
  func presentSpecs() {
    let due = plan([], [marked()], time: 0).deletions.pending
    func orders(_ spec: JSONValue = [:]) -> KubernetesObject {
      resource("shop/orders", JSONValue.object(["topic": "shop.a", "whenDeleted": "Delete"]).merging(spec))
    }
    var paused = orders()
    paused.content["metadata"]?["annotations"] = [Names.pausedAnnotation: "true"]
    let kept = "keep topic 'shop.a', because ProgLogTopic shop/"
    let cases: [(KubernetesObject, [String])] = [
      (orders(), []), (orders(["partitions": "many"]), []),
      (orders(["whenDeleted": "Retain"]), ["change topic 'shop.a': its owner"]),
      (orders(["whenDeleted": "Retain", "partitions": "many"]), ["\(kept)orders says whenDeleted: Retain"]),
      (orders(["log": ["name": "old"]]), ["\(kept)orders names another log"]),
      (paused, ["\(kept)orders has the annotation proglog.io/paused"]),
      (resource("shop/new", ["topic": "shop.a"]), ["\(kept)new names it"]),
      (resource("shop/new", ["topic": "shop.a", "adopt": true]), ["change topic 'shop.a': its owner"]),
    ]
    for (resource, expected) in cases {
      let plan = plan([resource], [marked()], pending: due)
      #expect(plan.actions == expected && plan.deletions.pending == [], "\(resource.content)")
    }
    #expect(
      plan([], [marked("pay.a")]).actions == [
        "keep topic 'pay.a', because spec.grants does not grant it to namespace shop"
      ])
  }

  @Test("a restored log keeps the marks that its resources confirm, removes the others, and only then trusts marks")
  func restored() {
    let orders = resource("shop/orders", ["topic": "shop.a", "whenDeleted": "Delete"])
    let first = plan([orders], [marked(), marked("shop.b")], isRestored: true)
    let because = "it came from another log, and ProgLogTopic shop/orders has not claimed it in this one"
    #expect(first.actions == ["keep topic 'shop.b', because \(because)"])
    #expect(first.deletions.pending == [] && first.checkedFor == nil)
    let second = plan([orders], [marked(), marked("shop.b", "Retain")], isRestored: true)
    #expect(second.actions == [] && second.checkedFor == "u/restored")
    #expect(plan([orders], [marked()]).checkedFor == nil)
  }

  @Test("a topic is kept if the operator may not list the namespace of its resource")
  func forbidden() {
    var input = TopicPlan.Input(
      log: Self.log, grants: Self.grants, resources: [],
      topics: .known([marked()], clusterID: Planner.clusterID(of: Identity(Self.log))), time: 0)
    #expect(TopicPlan(input).deletions.unconfirmed == ["shop"] && TopicPlan(input).deletions.pending == [])
    input.confirm("shop", nil)
    #expect(TopicPlan(input).actions.first?.contains("may not list") == true)
  }

  @Test("only as many deletions are pending as the status can announce")
  func manyDeletions() {
    let topics = (0...DeletionPlan.mostPending).map { marked("shop.\($0)") }
    let first = plan([], topics, time: 0)
    #expect(first.deletions.pending.count == DeletionPlan.mostPending)
    #expect(plan([], topics, pending: first.deletions.pending).actions.count == DeletionPlan.mostPending)
    #expect(plan([], topics.suffix(1)).deletions.pending.count == 1)
  }

  @Test("while nobody can say which topics there are, nothing is done, and a deletion can still be called off")
  func unknown() {
    let pending = self.plan([], [marked(), marked("shop.b")], time: 0).deletions.pending
    let plan = TopicPlan(
      TopicPlan.Input(
        log: Self.log, grants: Self.grants, resources: [resource("shop/orders", ["topic": "shop.a"])],
        topics: .unknown(TeamRefusal(.logNotReady, "no leader")), pending: pending, time: 9999))
    #expect(
      plan.actions == [] && plan.deletions.pending.map(\.name) == ["shop.b"]
        && plan.deletions.calledOff.map(\.name) == ["shop.a"])
    #expect(transcript(plan) == ["shop/orders: LogNotReady"])
  }

  @Test("an owner is read as it was written")
  func owners() {
    let owner = TopicOwner(ObjectKey(namespace: "a", name: "b.c"), whenDeleted: .delete)
    #expect(owner.text == "ProgLogTopic a/b.c, whenDeleted: Delete")
    #expect(TopicOwner(owner.text) == owner)
    for other in [
      "", "me", "ProgLogTopic a, whenDeleted: Delete", "ProgLogTopic a/b, whenDeleted: Never", "ProgLogTopic a/b",
    ] {
      #expect(TopicOwner(other) == nil, "\(other)")
    }
  }
}

extension TopicPlan {
  fileprivate var actions: [String] { deletions.transcript + changes.map(\.description) }
}

extension DeletionPlan {
  /// One line for each settlement.
  var transcript: [String] {
    settlements.map { settlement in
      switch settlement {
      case .keep(let object, let because): "keep \(kind) '\(object.name)', because \(because)"
      case .delete(let object): "delete \(kind) '\(object.name)' of \(object.owner)"
      }
    }
  }
}
