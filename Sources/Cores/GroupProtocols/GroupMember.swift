/// The member that a commit claims to come from.
package struct GroupMember: Hashable, Sendable {
  package var id: String
  /// The instance ID of a static member.
  package var instance: String?
  package var generation: Int32

  package init(id: String, instance: String?, generation: Int32) {
    (self.id, self.instance, self.generation) = (id, instance, generation)
  }

  /// A consumer that assigns partitions itself, or one of Kafka's admin clients: their requests are the same.
  package var isOutsideGroup: Bool { generation < 0 && id.isEmpty }
}
