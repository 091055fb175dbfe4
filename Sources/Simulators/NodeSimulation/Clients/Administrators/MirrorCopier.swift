import Broker
import KafkaProtocol
import LogFormat
import ReplicaInterface
import ReplicatedState
import Replication

/// Copies a topic in which each record has its offset as its value, promotes it, and reads it back.
final class MirrorCopier {
  private static let mirror = "source"
  private static let partition = PartitionKey(topic: "mirrored", index: 0)
  private static let check = "a mirror keeps its source's offsets"

  private let context: ClientContext
  private let client: KafkaClient
  private var acknowledgedEnd = Offset(0)

  init(_ context: ClientContext) {
    self.context = context
    client = KafkaClient("copier", context)
  }

  func start() {
    let source = MirrorSource(
      mirror: Self.mirror, address: "source:9092", cluster: "c", topic: TopicID(high: 1, low: 1))
    ask {
      $0.declare(
        Self.partition.topic, partitions: 1, configs: ["retention.ms": "-1"], source: source, validatesOnly: false,
        for: $1, $2)
    } then: { [self] (declared: Void?) in
      if declared == nil { start() } else { look() }
    }
  }

  /// A copier keeps nothing, so it begins with this after every failure.
  private func look() {
    ask { admin, caller, answer in
      admin.describe(Self.mirror, withOffsets: false, for: caller) { answer($0.map(\.0)) }
    } then: { [self] (view: MirrorView?) in
      guard let view else { return look() }
      guard let topic = view.topics.first, let end = topic.partitions.first?.end, end >= acknowledgedEnd else {
        return context.reporter.fail(Self.check, "it had reached \(acknowledgedEnd), and has \(view.topics)")
      }
      if topic.isPromoted { verify(end: end) } else { proceed(with: topic.id, from: end) }
    }
  }

  private func proceed(with topic: TopicID, from end: Offset) {
    guard !context.isFinishing, !context.oneIn(30) else { return promote(topic, at: end) }
    var builder = TopicBatch.Builder()
    for number in 0..<context.random(in: 1...3) { builder.append(TopicRecord(id: Int(end.rawValue) + number)) }
    var (batch, copy) = (builder.finish(), PartitionCopy(MirroredPartitionID(topic, 0), expectedEnd: end))
    batch.stamp(baseOffset: end, term: Term(1))
    copy.batches = [batch]
    ask { [copy] admin, caller, answer in
      admin.copy(for: caller, decoding: { (Self.mirror, [copy]) }, answer)
    } then: { [self, copy] (copied: Void?) in
      guard copied != nil else { return look() }
      acknowledgedEnd = copy.end
      context.world.cover("a mirror copies records")
      context.pause { self.proceed(with: topic, from: copy.end) }
    }
  }

  private func promote(_ topic: TopicID, at end: Offset) {
    ask {
      $0.copy([], of: Self.mirror, promoting: [topic: [end]], for: $1, $2)
    } then: { [self] (_: Void?) in
      look()
    }
  }

  private func verify(end: Offset) {
    client.scan([Self.partition], at: client.anyNode) { [self] scans in
      var found: [Int64] = []
      for case (let offset, .record(let record, _)) in scans.flatMap(\.reads).flatMap(\.entries)
      where record.id == Int(offset) {
        found.append(offset)
      }
      context.reporter.require(found == Array(0..<Int64(end.rawValue)), Self.check, "it has \(found) of \(end)")
      context.world.cover("a mirror is promoted")
      client.close()
    }
  }

  /// One attempt at the leader.
  ///
  /// - Parameter next: gets nil after a failure that a fault explains.
  private func ask<Answer>(
    _ request: @escaping (MirrorAdmin, Caller, @escaping (Result<Answer, BrokerError>) -> Void) -> Void,
    then next: @escaping (Answer?) -> Void
  ) {
    client.withLeader { [self] leader in
      context.world.call(leader) {
        request($0.mirrors, $1, $2)
      } completion: { [self] (result: Result<Answer, BrokerError>?) in
        switch result {
        case .success(let answer): next(answer)
        case nil, .failure(.notWritten), .failure(.unconfirmed), .failure(.coordinator),
          .failure(.table(MirrorRefusal.outdated)):
          client.lastEvent = "is told \(result.map { "\($0)" } ?? "nothing")"
          client.forgetLeader()
          client.backOff { next(nil) }
        case .failure(let error): context.reporter.fail("only documented errors", "the copier: \(error)")
        }
      }
    }
  }
}
