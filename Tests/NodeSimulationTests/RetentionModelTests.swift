import Testing

@testable import NodeSimulation

struct RetentionModelTests {
  private static let byAge = "retention by age"

  /// Returns the fate of a record under a retention of 7 days.
  private func fate(after events: (inout RetentionModel) -> Void) -> Fate {
    var model = RetentionModel(rules: .init(age: .days(7)))
    let place = model.append(RecordContent(value: "x"), to: RetentionModel.logTopic, partition: 0)
    events(&model)
    model.review()
    return model.fate(of: place)
  }

  @Test func `A record must be kept, then may go, and then must be gone`() {
    #expect(fate { $0.time.run(for: .days(6)) } == .mustBeKept)
    #expect(fate { $0.time.run(for: .days(8)) } == .mayGo(Grounds(rule: Self.byAge)))
    #expect(fate { $0.time.run(for: .days(15)) } == .mustBeGone(rule: Self.byAge))
  }

  @Test(arguments: [23, 24])
  func `Only a day with clocks that were ahead at the start excuses an early deletion`(hours: Int) {
    func fate(after events: (inout RetentionModel) -> Void) -> Fate {
      self.fate {
        events(&$0)
        $0.time.run(for: .hours(hours))
      }
    }
    let excused = Fate.mayGo(Grounds(rule: Self.byAge, exception: .clocksMovedWhileDown))
    #expect(fate { $0.time.stop(for: .zero, error: .days(8)) } == (hours < 24 ? .mustBeKept : excused))
    #expect((fate { $0.time.stop(for: .days(8), error: .zero) } == .mustBeKept) == (hours < 24))
    #expect(fate { $0.time.stop(for: .zero, error: .days(5)) } == .mustBeKept)
    #expect(fate { for error in [Duration.days(30), .zero] { $0.time.stop(for: .zero, error: error) } } == .mustBeKept)
    #expect(fate { $0.time.setClocks(error: .days(30)) } == .mustBeKept)
    #expect(
      fate { for error in [Duration.days(-30), .zero] { $0.time.stop(for: .zero, error: error) } } == .mustBeKept)
  }

  /// A large record is written, the clocks go back by 8 hours, and a small record is written to another topic.
  @Test(arguments: [
    (hours: 9, isCorrected: false, isIdle: true, mayGo: true),
    (hours: 7, isCorrected: false, isIdle: true, mayGo: false),
    (hours: 9, isCorrected: true, isIdle: true, mayGo: false),
    (hours: 9, isCorrected: false, isIdle: false, mayGo: false),
  ])
  func `An older record crowds out a younger one only if its partition was idle and its time was shown again`(
    hours: Int, isCorrected: Bool, isIdle: Bool, mayGo: Bool
  ) throws {
    var model = RetentionModel(rules: .init(bytes: 5000))
    model.createTopic("a", partitions: 1, settings: [:])
    func append(bytes: Int, to topic: Int) -> RecordPlace {
      model.observedAt = model.time.now
      defer { model.time.run(for: .minutes(5)) }
      return model.append(RecordContent(value: String(repeating: "x", count: bytes)), to: topic, partition: 0)
    }
    _ = append(bytes: 5000, to: RetentionModel.logTopic)
    model.time.setClocks(error: .hours(-8))
    if !isIdle { _ = append(bytes: 1, to: RetentionModel.logTopic) }
    let place = append(bytes: 1, to: try #require(model.topic(named: "a")))
    if isCorrected { model.time.setClocks(error: .zero) }
    model.time.run(for: .hours(hours))
    model.review()
    let excused = Fate.mayGo(Grounds(rule: "the cluster's size", exception: .timestampShownAgain))
    #expect(model.fate(of: place) == (mayGo ? excused : .mustBeKept))
  }

  @Test func `A hold keeps an expired record`() {
    let held = fate {
      $0.contents.holds = [.init(since: $0.time.now, duration: .days(20))]
      $0.time.run(for: .days(15))
    }
    #expect(held == .mustBeKept)
  }

  @Test(
    arguments: [
      (.reject, "", [1], true), (.reject, "dead", [1], false), (.reject, "", [0, 1], false),
      (.accept, "", [1], true), (.release(after: nil), "", [1], false),
    ] as [(RetentionModel.Response, String, [Int], Bool)])
  func `A job that a reset passes may go only if it was finished before`(
    response: RetentionModel.Response, deadLetterTopic: String, resets: [Int], mayGo: Bool
  ) throws {
    var model = RetentionModel(rules: .init())
    model.createTopic("a", partitions: 1, settings: ["proglog.retention.follow.queues": "true"])
    let topic = try #require(model.topic(named: "a"))
    model.contents.queues["q"] = ModelQueue(settings: [ModelQueue.deadLetterSetting: deadLetterTopic])
    model.add(topic: topic, to: "q", mayTrim: true)
    let place = model.append(RecordContent(value: "x"), to: topic, partition: 0)
    try model.deliver(place, in: "q", count: 1, delivery: 1)
    model.respond(response, to: place, in: "q", delivery: 1, attempt: 1)
    model.reviewJobs()
    for offset in resets { model.reset("q", to: RecordPlace(topic: topic, partition: 0, offset: offset)) }
    model.review()
    #expect(model.fate(of: place) == (mayGo ? .mayGo(Grounds(rule: "finished jobs")) : .mustBeKept))
  }

  @Test(arguments: [false, true])
  func `Not even an outage excuses a new folder`(hasOutage: Bool) {
    var model = RetentionModel(rules: .init(archiveRetention: .days(7)))
    model.backups = [.init(contents: model.contents, time: model.time, folder: "c")]
    model.isStoreFailing = hasOutage
    model.review()
    #expect(throws: RetentionFinding.self) { try model.observe(archiveFolder: "c.2") }
  }
}
