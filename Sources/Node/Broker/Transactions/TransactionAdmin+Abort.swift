package import LogFormat
import ReplicaInterface
import ReplicatedState

extension TransactionAdmin {
  /// As in Kafka, aborting needs Alter or ClusterAction on the cluster, and no right to the topic or the ID.
  package func permitAborting() throws(BrokerError) {
    try catalog.gate.permit(.abortTransactions, to: caller)
  }

  /// Aborts the producer's open transaction in all its partitions and groups, and fences its epoch.
  ///
  /// - Parameters:
  ///   - partition: the transaction must include it.
  ///   - completion: gets nil only if the transaction is aborted, now or before.
  package func abort(
    _ producer: ProducerEpoch, in partition: PartitionName, _ completion: @escaping (BrokerError?) -> Void
  ) {
    let log = catalog.log
    do throws(BrokerError) { try permitAborting() } catch { return completion(error) }
    if let unavailable { return completion(unavailable) }
    let number: PartitionNumber
    do throws(BrokerError) { number = try self.number(of: partition) } catch { return completion(error) }
    guard let name = log.transactions?.session(of: producer.id)?.name else {
      return completion(.notWritten(.transaction(.unknownProducer)))
    }
    log.submit(.transaction(name, .abort(producer, in: number))) { [gate = catalog.gate, caller] result in
      var error: BrokerError?
      if case .failure(let failure) = result { error = BrokerError(failure) }
      gate.audit(
        "abort the transaction of \(name.prefix(100).debugDescription)", by: caller, refusal: error?.description)
      completion(error)
    }
  }

  private func number(of partition: PartitionName) throws(BrokerError) -> PartitionNumber {
    if let topic = catalog.lookUp(partition.topic) { return try topic.number(at: partition.index) }
    let name: TopicName
    do throws(TopicNameError) { name = try TopicName(partition.topic) } catch { throw .invalidName(error) }
    throw .topic(.unknownName(name, nearest: nil))
  }
}
