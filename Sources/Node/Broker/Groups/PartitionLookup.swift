import LogFormat
import ReplicatedState

/// Finds the partitions of one request within one turn of the event loop. It looks a topic up, and checks the caller's right, once for
/// each run of partitions: a request sends the name once and may list 200,000.
struct PartitionLookup {
  private let catalog: Catalog
  private let right: Right
  private let caller: Caller
  private var last: (name: String, topic: Result<CatalogTopic, BrokerError>)?

  init(in catalog: Catalog, to right: Right, for caller: Caller) {
    self.catalog = catalog
    self.right = right
    self.caller = caller
  }

  mutating func number(of partition: PartitionName) throws(BrokerError) -> PartitionNumber {
    if let last, last.name == partition.topic { return try last.topic.get().number(at: partition.index) }
    let topic = Result { () throws(BrokerError) -> CatalogTopic in
      try catalog.gate.permit(right, on: partition.topic, to: caller)
      guard let topic = catalog.lookUp(partition.topic) else {
        throw catalog.view.absence(of: partition.index, in: partition.topic)
      }
      return topic
    }
    last = (partition.topic, topic)
    return try topic.get().number(at: partition.index)
  }
}
