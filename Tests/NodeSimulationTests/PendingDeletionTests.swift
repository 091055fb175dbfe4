import LogFormat
import NIOCore
import PlantedFaults
import ReplicaInterface
import ReplicatedState
import Replication
import Testing

@testable import NodeSimulation

/// The simulated clients delete topics as Kafka's do. That keeps the records, so they cannot tell a late write from an early one.
struct PendingDeletionTests {
  @Test(arguments: [false, true])
  func `A topic takes no record once its deletion is proposed`(purges: Bool) throws {
    #expect(try refusalOfWriteBehindDeletion(purges: purges) == ProduceError.partitionDeleted.description)
  }

  #if PLANTED_BUGS
  @Test func `A planted write to a deleted topic is found`() throws {
    let refusal = try PlantedNodeFault.$planted.withValue(.writesToDeletedTopics) {
      try refusalOfWriteBehindDeletion(purges: false)
    }
    #expect(refusal == nil)
  }
  #endif

  private func refusalOfWriteBehindDeletion(purges: Bool) throws -> String? {
    var refusal: String?
    try RetentionLab().use { lab in
      let (id, partition) = try lab.createTopic()
      let record = TopicRecord(value: ByteBuffer(string: "late"), timestamp: Timestamp(milliseconds: 1))
      let result: Result<[AppendResult], ProduceError> = try lab.ask { replica, done in
        replica.submit(.topic(purges ? .delete(id: id) : .softDelete(id: id))) { _ in }
        replica.produce([TopicWrite(partition: partition, records: [record])], trace: nil, completion: done)
      }
      if case .failure(let error) = result { refusal = error.description }
    }
    return refusal
  }
}
