import Broker
import GroupProtocols
import LogFormat
import NIOCore
import SimulatorCore

/// The workers of queues.
extension RetentionRun {
  struct HeldJob {
    var queue: String
    var place: RecordPlace
    var receipt: QueueReceipt
    var delivery: Int
    /// The server's count of deliveries, with this one.
    var attempt: Int
  }

  /// A due job must come within so many seconds.
  private static let patienceSeconds = 6
  private static let timeForDeadLetters = Duration.milliseconds(10)
  private static let jobsPerDrain = 100

  private var worker: RetentionUser { cluster.settings.checksAccess ? .worker : .admin }

  func work(in name: String) throws {
    for job in try receive(dice.within(1...4), from: name) {
      if likes("slow jobs") || dice.chance(perMille: 150) {
        heldJobs.append(job)
      } else {
        try respond(anyResponse(), to: [job])
      }
    }
  }

  func respondToHeldJobs() throws {
    for job in exchange(&heldJobs, with: []) {
      try respond(likes("slow jobs") ? .renew : pick([.renew, anyResponse()]), to: [job])
    }
  }

  func rejectOneJob(in name: String) throws {
    for job in try receive(1, from: name) { try respond(.reject, to: [job]) }
  }

  /// Accepts jobs until none comes.
  func drain(_ name: String) throws {
    while case let jobs = try receive(Self.jobsPerDrain, from: name), !jobs.isEmpty { try respond(.accept, to: jobs) }
  }

  private func anyResponse() -> RetentionModel.Response {
    let delay: Duration = pick([.zero, .minutes(10), .days(3)])
    return pick([
      .accept, .accept, .accept, .reject, .reject, .release(after: nil), .release(after: delay), .postpone(by: delay),
    ])
  }

  /// Returns no job only if none is due.
  private func receive(_ count: Int, from name: String) throws -> [HeldJob] {
    var waitedSeconds = 0
    while true {
      let wait: TimeAmount = waitedSeconds == 0 ? .milliseconds(5) : .seconds(1)
      let received: ReceivedRecords? = try request("polls", queue: name, by: worker) {
        _ = try $0.receive(maximumRecords: count, wait: wait, completion: $1)
      }
      if received == nil { try site.run(for: Duration(wait)) }
      // The jobs may be dead letters that were written meanwhile.
      try audit()
      model.notePoll(of: name)
      if let items = received?.items, !items.isEmpty { return try items.compactMap { try hold($0, of: name) } }
      guard let due = model.dueJob(in: name) else { return [] }
      waitedSeconds += 1
      guard waitedSeconds <= Self.patienceSeconds else {
        let settings = Self.text(of: model.contents.queues[name]?.settings ?? [:])
        throw RetentionFinding("a due job runs", "\(name) with \(settings) delivers nothing: \(model.describe(due))")
      }
    }
  }

  private func hold(_ item: ReceivedRecords.Item, of name: String) throws -> HeldJob? {
    guard let topic = model.topic(named: item.partition.topic) else { return nil }
    let place = RecordPlace(topic: topic, partition: item.partition.index, offset: Int(item.offset.rawValue))
    let job = HeldJob(
      queue: name, place: place, receipt: item.receipt, delivery: nextSerial(), attempt: item.deliveries)
    note("\(name) delivers \(model.name(of: place)), attempt \(item.deliveries)")
    try model.deliver(place, in: name, count: item.deliveries, delivery: job.delivery)
    site.recorder.cover("a job runs")
    return job
  }

  /// - Parameter jobs: belong to one queue.
  private func respond(_ response: RetentionModel.Response, to jobs: [HeldJob]) throws {
    let kind: AcknowledgementKind =
      switch response {
      case .accept: .accept
      case .reject: .reject
      case .renew: .renew
      case .release(let delay): .release(delayMilliseconds: delay.map { UInt32($0.wholeMilliseconds) })
      case .postpone(let delay): .postpone(delayMilliseconds: UInt32(delay.wholeMilliseconds))
      }
    let name = jobs[0].queue
    let ended: [Int]? = try request(
      "sends \(kind) for \(jobs.map { model.name(of: $0.place) }) to", queue: name, by: worker
    ) {
      $0.acknowledge(jobs.map { ReceiptVerdict($0.receipt, kind) }, completion: $1)
    }
    guard let ended else { return }
    try site.run(for: Self.timeForDeadLetters)
    for (index, job) in jobs.enumerated() {
      if ended.contains(index) {
        note("the lock of \(model.name(of: job.place)) had ended")
        try model.observeEndOfLock(on: job.place, in: name, delivery: job.delivery)
      } else {
        model.respond(response, to: job.place, in: name, delivery: job.delivery, attempt: job.attempt)
        if kind == .renew { heldJobs.append(job) }
      }
    }
  }
}
