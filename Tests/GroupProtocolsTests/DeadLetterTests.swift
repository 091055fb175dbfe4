import GroupProtocols
import LogFormat
import NIOCore
import Testing

struct DeadLetterTests {
  private func record(key: String? = nil, _ value: String?, at milliseconds: Int64 = 5) -> TopicRecord {
    TopicRecord(
      key: key.map { ByteBuffer(string: $0) }, value: value.map { ByteBuffer(string: $0) },
      timestamp: Timestamp(milliseconds: milliseconds))
  }

  @Test func `Only a queue's own letters name jobs`() {
    func letter(_ job: TopicRecord, group: String = "q", partition: String = "2") -> DeadLetter? {
      var record = job
      for (name, value) in [("group", group), ("topic", "t"), ("partition", partition), ("offset", "5")] {
        record.headers.append(.init(name: "__dlq.errors." + name, value: ByteBuffer(string: value)))
      }
      return DeadLetter(record, queue: "q")
    }
    var whole = record(key: "k", "v")
    whole.headers = [.init(name: "trace", value: nil)]
    for job in [whole, record(""), record(key: "k", nil)] {
      let found = letter(job)
      #expect(found?.copy == job)
      #expect(found.map { "\($0.topic)/\($0.partition)@\($0.offset ?? Offset(0))" } == "t/2@5")
      #expect(found?.isAbout(job) == true)
      #expect(found?.isAbout(record(key: "k", "other")) == false)
    }
    let bare = letter(record(nil))
    #expect(bare?.copy == nil)
    #expect(bare?.isAbout(record("earlier", at: 4)) == true)
    #expect(bare?.isAbout(record("later", at: 6)) == false)
    #expect(bare?.isAbout(record("ahead", at: 6), isInOlderTopic: true) == true)
    #expect(letter(whole, group: "other") == nil)
    #expect(letter(whole, partition: "-1") == nil)
    #expect(DeadLetter(whole, queue: "q") == nil)
  }

  @Test func `A redrive appends only when asked to, and never to a compacted topic`() {
    let modes: [RedriveMode] = [.requeue, .appendMissing, .append]
    let table: [(isInTopic: Bool, hasCopy: Bool, isCompacted: Bool, actions: [RedriveMode.Action])] = [
      (true, true, false, [.requeue, .requeue, .append]),
      (true, false, false, [.requeue, .requeue, .skipWithoutCopy]),
      (true, true, true, [.requeue, .requeue, .refuseCompacted]),
      (false, true, false, [.refuseMissing, .append, .append]),
      (false, false, false, [.skipWithoutCopy, .skipWithoutCopy, .skipWithoutCopy]),
      (false, true, true, [.skipCompacted, .skipCompacted, .refuseCompacted]),
    ]
    for row in table {
      let actions = modes.map {
        $0.action(isInTopic: row.isInTopic, hasCopy: row.hasCopy, isCompacted: row.isCompacted)
      }
      #expect(actions == row.actions, "\(row)")
    }
  }
}
