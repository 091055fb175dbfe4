import Broker
import CommitLog
import LogFormat
import ReplicaInterface
import Replication
import Testing

@testable import NodeSimulation

/// The model checks each step of these scripts. Their expectations show that it had something to check.
extension RetentionSimulationTests {
  @Test(arguments: [(awake: 8, asleep: 16, times: 15), (awake: 48, asleep: 240, times: 2)])
  func `A sleeping machine keeps its backups, and reports a purged record by the calendar`(
    hours: (awake: Int, asleep: Int, times: Int)
  ) throws {
    try script { run in
      let topic = try run.fillTopic()
      try run.noteBackup()
      while run.model.contents.topics[topic].state != .purged { try run.purgeTopic(topic) }
      for _ in 0..<hours.times {
        try run.sleep(for: .hours(hours.asleep))
        if run.model.time.now.trueTime < .days(13) { #expect(run.erasureProblem == nil) }
        try run.wait(.hours(hours.awake))
      }
      #expect(run.model.backups.count == 1 && run.erasureProblem?.contains("--archive-retention") == true)
    }
  }

  /// In this seed, a topic is deleted during a hold, and the machine then sleeps for eight days.
  @Test func `A deleted topic that a sleep and a hold keep is reported`() throws {
    #expect(throws: Never.self) { try RetentionRun.run(seed: 267_766_456_767_600) }
  }

  @Test func `With the settings that the manual gives, a sleeping machine meets the deadline`() throws {
    try script { run in
      try run.stop(for: .zero, clockError: .zero) {
        run.site.services.settings.archiveRetention = .days(1)
        run.model.rules.archiveRetention = .days(1)
        run.model.rules.erasureMargin = .days(13)
      }
      let topic = try run.fillTopic()
      try run.noteBackup()
      while run.model.contents.topics[topic].state != .purged { try run.purgeTopic(topic) }
      for _ in 0..<14 {
        try run.sleep(for: .hours(16))
        for _ in 0..<2 { try run.wait(.hours(4)) }
        #expect(run.erasureProblem == nil)
      }
      #expect(run.model.backups.isEmpty)
    }
  }

  @Test func `A topic that was deleted before a long sleep can come back, and is reported until it is swept away`()
    throws
  {
    try script { run in
      let topic = try run.fillTopic()
      while run.model.contents.topics[topic].state == .live { try run.deleteTopic(topic) }
      try run.sleep(for: .days(15))
      #expect(run.model.contents.topics[topic].state == .deleted && run.erasureProblem?.contains("topic a") == true)
      try run.wait(.hours(25))
      try run.site.wait(for: "a sweep") {
        run.cluster.leader?.nodeStatus?.retention.note.erasedBefore ?? .distantPast
          > RetentionRun.timestamp(at: .days(16))
      }
    }
  }

  @Test func `A start with an old date makes no erasure overdue`() throws {
    try script { run in
      let topic = try run.fillTopic()
      try run.stop(for: .zero, clockError: .days(-30))
      try run.erase()
      while run.model.contents.topics[topic].state != .purged { try run.purgeTopic(topic) }
      try run.changeHold(to: .days(1))
      try run.setClocks(error: .zero)
      try run.wait(.hours(3))
      #expect(run.erasureProblem == nil)
    }
  }

  enum Merge: CaseIterable { case never, whileAhead, whenUseful }

  @Test(arguments: [(hasLaterJob: false, days: 4), (hasLaterJob: true, days: 6)], Merge.allCases)
  func `A delay of three days ends by the calendar after the clocks were five days ahead`(
    job: (hasLaterJob: Bool, days: Int), merge: Merge
  ) throws {
    try script { run in
      let topic = try run.makeTopic()
      let settings = ["proglog.delivery.delay.ms": "\(Duration.days(3).wholeMilliseconds)"]
      let _: Void? = try run.request("creates", queue: "q", by: .admin) { queue, done in
        queue.create(topics: ["a"], edits: settings) { done(Result(refusal: $0)) }
      }
      run.model.contents.queues["q"] = ModelQueue(settings: ModelQueue.createdSettings.applying(settings))
      run.model.add(topic: topic, to: "q", mayTrim: true)
      // A hold keeps the jobs in their segments.
      if merge == .never { try run.changeHold(to: .days(30)) }
      try run.setClocks(error: .days(5))
      try run.produce(to: topic)
      if merge == .whileAhead {
        // A sweep merges all segments up to one that has a purged record.
        try run.createTopic("b", partitions: 1, [:], by: .admin)
        let other = try #require(run.model.topic(named: "b"))
        try run.produce(to: other)
        while run.model.contents.topics[other].state != .purged { try run.purgeTopic(other) }
        try run.erase()
      }
      try run.setClocks(error: .zero)
      if job.hasLaterJob { try run.produce(to: topic) }
      try run.stop(for: .days(2), clockError: .zero)
      try run.drain("q")
      #expect(run.model.contents.queues["q"]?.jobs.values.contains { $0.state == .accepted } == false)
      try run.stop(for: .days(job.days - 2), clockError: .zero)
      try run.drain("q")
      #expect(run.model.places(in: topic).allSatisfy { run.model.contents.queues["q"]?.jobs[$0]?.state == .accepted })
    }
  }
}

extension RetentionRun {
  fileprivate var erasureProblem: String? { cluster.leader?.nodeStatus?.retention.erasureProblem }

  /// Creates the topic `a`, whose records do not expire.
  fileprivate func makeTopic() throws -> Int {
    try createTopic("a", partitions: 1, ["retention.ms": "-1"], by: .admin)
    try settle()
    return try #require(model.topic(named: "a"))
  }

  fileprivate func fillTopic() throws -> Int {
    let topic = try makeTopic()
    for _ in 0..<2 { try produce(to: topic) }
    return topic
  }

  fileprivate func produce(to topic: Int) throws {
    let count = model.places(in: topic).count
    while model.places(in: topic).count == count { try produce() }
  }
}
