import KafkaProtocol

/// The requests that any broker can answer.
extension KafkaSource {
  /// A topic's settings take 2 kB.
  private static let topicsPerRequest = 1000
  /// In each field of an ACL filter.
  private static let anyValue: Int8 = 1

  /// Settings without a value, which secret ones are, are left out.
  package func settings(of topics: [String]) async throws -> [String: Result<[KafkaSetting], KafkaClientError>] {
    guard !topics.isEmpty else { return [:] }
    return try await askAnyBroker { connection in
      var results: [String: Result<[KafkaSetting], KafkaClientError>] = [:]
      for piece in Array(Set(topics)).pieces(of: Self.topicsPerRequest) {
        var request = DescribeConfigsRequest()
        request.resources = piece.map { name in
          .with { ($0.resource.type, $0.resource.name) = (ConfigResource.topic, name) }
        }
        for result in try await connection.send(request).results {
          let name = result.resource.name
          let settings = result.configs.compactMap { config in
            config.entry.value.map {
              KafkaSetting(config.entry.name, $0, isOverride: config.source == DescribeConfigsRequest.Config.ofTopic)
            }
          }
          let error = connection.error(
            result.error, "the settings of topic \(name)", needs: .topic(name, operation: "DescribeConfigs"))
          results[name] = error.map { .failure($0) } ?? .success(settings.sorted { $0.name < $1.name })
        }
      }
      for name in topics where results[name] == nil {
        results[name] = .failure(Self.omitted(name, by: connection.broker))
      }
      return results
    }
  }

  package func acls() async throws -> [KafkaACL] {
    try await askAnyBroker { connection in
      // A source that does not know the request has no ACLs, and its topics can still be promoted.
      guard (try? connection.version(of: .describeACLs)) != nil else { return [] }
      var request = DescribeACLsRequest()
      (request.filter.resourceType, request.filter.patternType) = (Self.anyValue, Self.anyValue)
      (request.filter.operation, request.filter.permission) = (Self.anyValue, Self.anyValue)
      let response = try await connection.send(request)
      if response.error == .securityDisabled { return [] }
      try connection.check(response.error, "its ACLs", needs: .cluster(operation: "Describe"))
      return response.resources.flatMap { listed in
        listed.entries.map {
          KafkaACL(
            resourceType: listed.resource.type, name: listed.resource.name, patternType: listed.resource.patternType,
            principal: $0.principal, host: $0.host, operation: $0.operation, permission: $0.permission)
        }
      }
    }
  }

  package func quotas() async throws -> [KafkaQuota] {
    try await askAnyBroker { connection in
      guard (try? connection.version(of: .describeClientQuotas)) != nil else { return [] }
      let response = try await connection.send(DescribeClientQuotasRequest())
      try connection.check(response.error, "its quotas", needs: .cluster(operation: "DescribeConfigs"))
      return (response.entries ?? []).flatMap { entry in
        entry.values.map { KafkaQuota(entity: entry.entity.map { ($0.type, $0.name) }, key: $0.key, value: $0.value) }
      }
    }
  }
}
