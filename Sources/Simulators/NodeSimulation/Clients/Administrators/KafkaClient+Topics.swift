import KafkaProtocol

extension KafkaClient {
  /// Succeeds too if the topic exists.
  func create(
    _ topic: String, partitions: Int32 = 1, settings: [ConfigEntry] = [], then next: @escaping () -> Void
  ) {
    retry(CreateTopicsRequest(topic, partitions: partitions, settings: settings), to: .anyNode) { [self] _, error, _ in
      if error == .none || error == .topicAlreadyExists { next() } else { unexpected(error, from: .createTopics) }
    }
  }

  /// Creates the topics, and tells the context of their partitions and IDs.
  func create(_ topics: ArraySlice<WorkloadTopic>, then done: @escaping () -> Void) {
    guard let topic = topics.first else { return done() }
    let next = { [self] in
      for index in 0..<topic.initialPartitions { context.records.add(PartitionKey(topic, index)) }
      describeExisting(topic.rawValue) { [self] found in
        context.topicIDs[topic.rawValue] = found.id
        create(topics.dropFirst(), then: done)
      }
    }
    guard topic != .log else { return next() }
    create(topic.rawValue, partitions: topic.initialPartitions, settings: topic.settings, then: next)
  }

  /// Describes a topic whose creation was acknowledged, at a node that is up to date.
  func describeExisting(_ topic: String, _ completion: @escaping (MetadataRequest.TopicResult) -> Void) {
    withCurrentNode { [self] node in
      describe(topic, at: node) { [self] result in
        guard let result else { return backOff { self.describeExisting(topic, completion) } }
        context.reporter.require(result.error == .none, "acknowledged topics exist", "\(topic): \(result.error)")
        completion(result)
      }
    }
  }

  /// By ID, so that a late copy of the request spares a new topic of the same name.
  func delete(_ id: KafkaID, at route: Route, then next: @escaping () -> Void) {
    let request = DeleteTopicsRequest.with { $0.topics = [.with { $0.id = id }] }
    send(request, to: route) { [self] response in
      switch response.map(DeleteTopicsRequest.error) {
      case KafkaErrorCode.none?, .unknownTopicID?: next()
      case let error? where !error.isTransient: unexpected(error, from: .deleteTopics)
      default: backOff { self.delete(id, at: .anyNode, then: next) }
      }
    }
  }
}
