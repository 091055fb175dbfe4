import KafkaProtocol
import LogFormat
import ReplicatedState
import Testing

@testable import KafkaServer

@Suite struct RefusedBatchesTests {
  private static func producer(_ sequence: Int32, id: Int64 = 7, epoch: Int16 = 0) -> TopicProducer {
    TopicProducer(id: id, epoch: epoch, sequence: sequence)
  }

  /// Returns the error codes for these batches after one with the highest sequence was refused.
  private func answers(
    after code: KafkaErrorCode, _ producers: [TopicProducer], partition: Int32 = 0
  ) -> [KafkaErrorCode] {
    var refused = RefusedBatches()
    _ = refused.note(code, for: Self.producer(.max), topic: "t", partition: 0)
    return producers.map { producer in
      do throws(KafkaFailure) { try refused.admit(producer, topic: "t", partition: partition) } catch {
        return error.code
      }
      return KafkaErrorCode.none
    }
  }

  @Test func `Batches wait for the one that is sent again`() {
    let batches = [0, 5, .max, 0, 5].map { Self.producer($0) }
    #expect(answers(after: .messageTooLarge, batches) == [.requestTimedOut, .requestTimedOut, .none, .none, .none])
    #expect(answers(after: .invalidRecord, batches) == [.none, .none, .none, .none, .none])
  }

  @Test func `A producer that has gone on elsewhere is refused once`() {
    let batches = [90, 91, 90, 91].map { Self.producer($0) }
    #expect(
      answers(after: .notLeaderOrFollower, batches) == [.notLeaderOrFollower, .notLeaderOrFollower, .none, .none])
  }

  @Test func `Other producers, epochs and partitions do not wait`() {
    #expect(answers(after: .storageError, [Self.producer(0, id: 8), Self.producer(0, epoch: 1)]) == [.none, .none])
    #expect(answers(after: .storageError, [Self.producer(0)], partition: 1) == [.none])
  }

  @Test func `The number of partitions is bounded`() {
    var refused = RefusedBatches()
    let noted = (0..<1000).count {
      refused.note(.storageError, for: Self.producer(0), topic: "t", partition: Int32($0))
    }
    #expect(noted == RefusedBatches.maximumPartitions)
  }
}
