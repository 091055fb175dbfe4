import Authorization
package import GroupProtocols
import KafkaProtocol
import LogFormat
import ReplicatedState

/// The offsets that an append commits together with its records.
package struct GroupCommit: Equatable, Sendable {
  package struct Position: Equatable, Sendable {
    package var partition: PartitionName
    /// The offset of the next record that the group will read.
    package var offset: UInt64
    /// The ID that the topic had when the records were read; nil: any.
    package var topicID: String?

    package init(_ partition: PartitionName, offset: UInt64, topicID: String? = nil) {
      (self.partition, self.offset, self.topicID) = (partition, offset, topicID)
    }
  }

  package var group: String
  /// nil: the caller is no member, and the group must have none.
  package var member: GroupMember?
  package var offsets: [Position]

  package init(group: String, member: GroupMember? = nil, offsets: [Position]) {
    (self.group, self.member, self.offsets) = (group, member, offsets)
  }

  /// The reason why the commit is invalid regardless of the cluster's state, if any.
  var problem: String? {
    // Kafka's protocol has to be able to carry it.
    guard 1...Int(Int16.max) ~= group.utf8.count else {
      return "commit.group has \(group.utf8.count) bytes; use 1 to \(Int16.max)"
    }
    guard !offsets.isEmpty else { return "commit.offsets is empty; send at least one" }
    guard Set(offsets.map(\.partition)).count == offsets.count else {
      return "commit.offsets has a partition twice; name each once"
    }
    return nil
  }
}

extension GroupHandle {
  /// Checks the member, the partitions and the quota as for any commit, and passes all offsets to `write`, or none.
  func commit(_ request: GroupCommit, _ completion: @escaping (BrokerError?) -> Void, write: Write) {
    let offsets: [(PartitionName, CommittedOffset)]
    do throws(BrokerError) { offsets = try request.offsets.map(checked) } catch { return completion(error) }
    let member = request.member ?? GroupMember(id: "", instance: nil, generation: -1)
    let check = groups.coordinator.checkCommit(by: member, of: name, in: offsets.lazy.map(\.0))
    if request.member == nil, check == .unknownMemberID { return completion(.coordinator(.groupNotEmpty)) }
    commit(
      offsets, check: check, { completion($0.shared ?? $0.byPosition.min { $0.key < $1.key }?.value) }, write: write)
  }

  private func checked(_ position: GroupCommit.Position) throws(BrokerError) -> (PartitionName, CommittedOffset) {
    let partition = position.partition
    _ = try groups.catalog.partition(partition.index, of: partition.topic, to: .readTopic, for: caller)
    // Offsets in a deleted topic would make the group skip records of a new one of that name.
    if let id = position.topicID, groups.catalog.lookUp(partition.topic).map({ "\($0.listedID)" }) != id {
      throw .partitionDeleted
    }
    guard let offset = Int64(exactly: position.offset) else { throw .coordinator(.offsetTooLarge(position.offset)) }
    return (partition, CommittedOffset(offset: offset))
  }
}
