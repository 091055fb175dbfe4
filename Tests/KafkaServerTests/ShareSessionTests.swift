import Broker
import GroupProtocols
import KafkaProtocol
import LogFormat
import NIOCore
import ReplicaInterface
import Testing

@testable import KafkaServer

@Suite struct ShareSessionTests {
  private typealias Batch = ShareFetchRequest.AcknowledgementBatch

  private let topic = KafkaID(high: 1, low: 2)

  private func request(_ epoch: Int32, adding: [Int32] = [], forgetting: [Int32] = []) -> ShareFetchRequest {
    var request = ShareFetchRequest()
    (request.group, request.member, request.sessionEpoch) = ("jobs", "worker", epoch)
    request.topics = [.init(id: topic, partitions: adding.map { ShareFetchRequest.Partition(index: $0) })]
    if !forgetting.isEmpty { request.forgotten = [.init(id: topic, partitions: forgetting.map { Number($0) })] }
    return request
  }

  private func batch(_ first: Int64, _ last: Int64, _ types: UInt8...) -> Batch {
    var batch = Batch()
    (batch.firstOffset, batch.lastOffset, batch.types) = (first, last, ByteBuffer(bytes: types))
    return batch
  }

  private func code(of body: () throws -> Void) -> KafkaErrorCode {
    do { try body() } catch { return (error as? KafkaFailure)?.code ?? .unknownServerError }
    return .none
  }

  @Test func `A session takes only its next epoch, or the closing one`() {
    let rows: [(expected: Int32, sent: Int32, error: KafkaErrorCode, next: Int32)] = [
      (0, 0, .none, 1), (5, 5, .none, 6), (.max, .max, .none, 1), (5, -1, .none, 5),
      (5, 4, .invalidShareSessionEpoch, 5), (5, 6, .invalidShareSessionEpoch, 5), (5, -2, .invalidShareSessionEpoch, 5),
    ]
    for row in rows {
      var state = ShareSessionState(epoch: row.expected)
      let error = code { try state.advance(by: request(row.sent)) }
      #expect(error == row.error && state.epoch == row.next, "\(row)")
    }
  }

  @Test func `Partitions are added before others are forgotten`() {
    let steps: [(request: ShareFetchRequest, changes: Bool, partitions: [Int32])] = [
      (request(0, adding: [2, 0, 2], forgetting: [0]), true, [0, 2]), (request(1), false, [0, 2]),
      (request(2, adding: [2]), false, [0, 2]), (request(3, adding: [1], forgetting: [2]), true, [0, 1]),
      (request(4, adding: [3], forgetting: [3, 9]), true, [0, 1]), (request(5, forgetting: [0, 1]), true, []),
    ]
    var state = ShareSessionState()
    for step in steps {
      let (changes, partitions) = (state.updatePartitions(by: step.request), state.partitions.map { $0.index })
      #expect(changes == step.changes && partitions == step.partitions, "epoch \(step.request.sessionEpoch)")
    }
  }

  @Test func `A request is refused as a whole for its member, its epoch or its size`() {
    var huge = Batch()
    huge.types = ByteBuffer(repeating: 1, count: FieldReader.maximumElements + 1)
    let one = batch(0, 0, 1)
    func outcome(epoch: Int32 = 1, isFetch: Bool = true, _ edit: (inout ShareFetchRequest) -> Void) -> KafkaErrorCode {
      var edited = request(epoch, adding: [0])
      edit(&edited)
      return code { try edited.check(isFetch: isFetch) }
    }
    let rows: [(KafkaErrorCode, KafkaErrorCode)] = [
      (outcome { $0.member = nil }, .invalidRequest), (outcome { $0.member = "" }, .invalidRequest),
      (outcome { $0.member = String(repeating: "m", count: 36) }, .none),
      (outcome { $0.member = String(repeating: "m", count: 37) }, .invalidRequest),
      (outcome { $0.renews = true }, .invalidRequest), (outcome { ($0.renews, $0.maximumBytes) = (true, 0) }, .none),
      (outcome { $0.topics[0].partitions[0].acknowledgements = [huge] }, .invalidRequest),
      (outcome(epoch: 0) { $0.topics[0].partitions[0].acknowledgements = [one] }, .invalidRequest),
      (outcome(epoch: 0, isFetch: false) { _ in }, .invalidShareSessionEpoch),
    ]
    for (index, row) in rows.enumerated() { #expect(row.0 == row.1, "row \(index)") }
  }

  @Test func `Acknowledgements become runs of one kind, and a gap releases its record`() throws {
    let release = AcknowledgementKind.release(delayMilliseconds: nil)
    let rows: [(batches: [Batch], offsets: [Range<UInt64>], kinds: [AcknowledgementKind])] = [
      ([batch(0, 9, 1)], [0..<10], [.accept]), ([batch(0, 1, 1), batch(2, 2, 1)], [0..<3], [.accept]),
      ([batch(0, 1, 1), batch(3, 3, 1)], [0..<2, 3..<4], [.accept, .accept]),
      ([batch(4, 9, 1, 1, 0, 2, 3, 4)], [4..<6, 6..<8, 8..<9, 9..<10], [.accept, release, .reject, .renew]),
    ]
    for row in rows {
      let verdicts = try row.batches.verdicts(renews: true)
      let offsets = verdicts.map { $0.offsets.lowerBound.rawValue..<$0.offsets.upperBound.rawValue }
      let kinds = verdicts.map { $0.kind }
      #expect(offsets == row.offsets && kinds == row.kinds)
    }
  }

  @Test func `Acknowledgements that overlap or have wrong types are invalid`() {
    let rows: [[Batch]] = [
      [batch(1, 0, 1)], [batch(-1, 0, 1)], [batch(0, .max, 1)], [batch(.min, .max, 1)], [batch(0, 0)],
      [batch(0, 2, 1, 1)], [batch(0, 0, 4)], [batch(0, 0, 5)], [batch(0, 0, 255)], [batch(0, 1, 1), batch(1, 2, 1)],
      [batch(2, 2, 1), batch(0, 0, 1)],
    ]
    for batches in rows {
      let error = code { _ = try batches.verdicts(renews: false) }
      #expect(error == .invalidRequest, "\(batches)")
    }
  }

  @Test func `A partition gets only errors that consumers survive, with their text`() {
    let rows: [(BrokerError, KafkaErrorCode)] = [
      (.queue(.full("no space")), .unknownServerError), (.queue(.isConsumerGroup("jobs")), .unknownServerError),
      (.coordinator(.loading(.notWritten(.notReady))), .notLeaderOrFollower),
      (.coordinator(.notCoordinator(.notWritten(.notReady))), .notLeaderOrFollower),
      (.partitionDeleted, .unknownTopicID), (.unreadable(Offset(0), nil), .storageError),
      (.noAccessRule, .topicAuthorizationFailed),
    ]
    for (error, expected) in rows {
      var answer = ShareAnswer()
      answer.failFetch(in: SharedPartition(topic: topic, index: 3), KafkaFailure(ofShare: error))
      let result = answer.fetchResponse.topics[0].partitions[0]
      #expect(result.error == expected && result.message == error.description)
    }
  }
}
