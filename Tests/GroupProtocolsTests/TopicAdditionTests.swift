import GroupProtocols
import Testing

struct TopicAdditionTests {
  private let causes: [TopicAddition.Cause] = [
    .subscription, .mirror, .administration(namesDeadLetterTopic: false), .administration(namesDeadLetterTopic: true),
  ]

  @Test func aTopicJoinsOnlyIfOneOfItsReadersChoseTheDeadLetterTopic() {
    let settings = GroupSettings([GroupSetting.deadLetterTopic.rawValue: "dead"])
    let caller = TopicAddition.Refusal.callerMayNotWrite(deadLetterTopic: "dead")
    let author = TopicAddition.Refusal.authorMayNotRead(deadLetterTopic: "dead")
    let table: [(callerWrites: Bool, authorReads: Bool?, refusals: [TopicAddition.Refusal?])] = [
      (true, true, [nil, nil, nil, nil]),
      (true, false, [author, author, author, nil]),
      (true, nil, [nil, nil, nil, nil]),
      (false, true, [nil, nil, caller, caller]),
      (false, false, [author, author, caller, caller]),
      (false, nil, [caller, caller, caller, caller]),
    ]
    for row in table {
      let refusals = causes.map {
        TopicAddition($0, callerMayWriteDeadLetters: row.callerWrites, authorMayReadTopic: row.authorReads)
          .refusal(by: settings)
      }
      #expect(refusals == row.refusals, "\(row)")
    }
  }

  @Test func aQueueThatTheLastReleaseCreatedRefusesSubscriptions() {
    let settings = GroupSettings([
      "share.auto.offset.reset": "earliest", "share.isolation.level": "read_committed",
      "proglog.retry.backoff.ms": "1000", "errors.deadletterqueue.copy.record.enable": "true",
    ])
    let refusals = causes.map {
      TopicAddition($0, callerMayWriteDeadLetters: false, authorMayReadTopic: nil).refusal(by: settings)
    }
    #expect(refusals == [.topicsAreFixed, nil, nil, nil])
  }

  @Test(arguments: [false, true])
  func noEditChangesWhetherTopicsAreFixed(isFixed: Bool) throws {
    var settings = GroupSettings()
    settings.hasFixedTopics = isFixed
    for (setting, value) in GroupSettings.ofNewQueue {
      settings = GroupSettings(try settings.editing([setting.rawValue: value]).stored)
      #expect(settings.hasFixedTopics == isFixed)
    }
    for setting in GroupSettings.ofNewQueue.keys {
      settings = GroupSettings(try settings.editing([setting.rawValue: nil]).stored)
      #expect(settings.hasFixedTopics == isFixed)
    }
    #expect(settings.written.isEmpty)
  }
}
