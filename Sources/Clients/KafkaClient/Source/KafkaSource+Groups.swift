import Basics
import KafkaProtocol

extension KafkaSource {
  /// Keeps an answer to some megabytes when each group reads a thousand partitions.
  private static let groupsPerRequest = 100
  private static let firstVersionWithManyCoordinators: Int16 = 4
  private static let firstVersionWithManyGroups: Int16 = 8
  /// Those that commit offsets; a group that only does that has none. Connect and schema registries have others.
  private static let consumerProtocols: Set = ["", "consumer", "streams"]
  private static let shareProtocol = "share"

  /// Fails unless every broker answers. Kafka lists only the groups that the user may describe.
  package func groups() async throws -> [KafkaGroup] {
    let brokers = try await askAnyBroker { try await Self.metadata(ofAllTopics: false, &$0).brokers }
    let shares = Dictionary(brokers.map { ($1, [$0]) }) { $1 }
    let lists: [Int32: Result<[KafkaGroup], KafkaClientError>] = try await ask(shares) { connection, ids in
      [ids[0]: .success(try await Self.groups(&connection))]
    }
    // While its coordinator moves, two brokers may list a group.
    let groups = try lists.values.flatMap { try $0.get() }.map { ($0.id, $0) }
    return Dictionary(groups) { $0.hasMembers ? $0 : $1 }.values.sorted { $0.id < $1.id }
  }

  private static func groups(_ connection: inout BrokerConnection) async throws -> [KafkaGroup] {
    let response = try await connection.send(ListGroupsRequest())
    try connection.check(response.error, "its groups")
    var groups: [KafkaGroup] = []
    for group in response.groups {
      let isShareGroup = group.protocolType == shareProtocol
      guard isShareGroup || consumerProtocols.contains(group.protocolType) else { continue }
      var state = group.state
      // The list has no states before version 4.
      if state.isEmpty {
        let request = DescribeGroupsRequest.with { $0.groups = [Text(group.name)] }
        state = try await connection.send(request).groups.first?.state ?? ""
      }
      let hasMembers = !["empty", "dead"].contains(state.lowercased())
      groups.append(KafkaGroup(id: group.name, hasMembers: hasMembers, isShareGroup: isShareGroup))
    }
    return groups
  }

  package func committedOffsets(
    of groups: [String]
  ) async throws -> [String: Result<[KafkaPartition: KafkaCommittedOffset], KafkaClientError>] {
    try await askCoordinators(of: groups) { try await Self.offsets(of: $1, &$0) }
  }

  /// Kafka's stored start is one write behind, so it is before the end even if all records are finished. A lag of 0 proves that they
  /// are, up to an end that was read before the lag.
  package func startOffsets(
    ofShareGroups groups: [String]
  ) async throws -> [String: Result<[KafkaPartition: KafkaCommittedOffset], KafkaClientError>] {
    let stored = try await askCoordinators(of: groups) { try await Self.starts(of: $1, ends: [:], &$0) }
    let partitions = Set(stored.values.compactMap { try? $0.get() }.flatMap(\.keys))
    guard !partitions.isEmpty else { return stored }
    let ends = try await offsets(.end, of: partitions.sorted()).compactMapValues { try? $0.get() }
    return try await askCoordinators(of: groups) { try await Self.starts(of: $1, ends: ends, &$0) }
  }

  private func askCoordinators(
    of groups: [String],
    _ question:
      @escaping @Sendable (inout BrokerConnection, [String]) async throws -> [String: Result<Offsets, KafkaClientError>]
  ) async throws -> [String: Result<Offsets, KafkaClientError>] {
    guard !groups.isEmpty else { return [:] }
    var (shares, homeless) = ([BrokerAddress: [String]](), [String: Result<Offsets, KafkaClientError>]())
    for (group, coordinator) in try await askAnyBroker({ try await Self.coordinators(of: Array(Set(groups)), &$0) }) {
      do { shares[try coordinator.get(), default: []].append(group) } catch { homeless[group] = .failure(error) }
    }
    return try await ask(shares, question).merging(homeless) { $1 }
  }

  private typealias Offsets = [KafkaPartition: KafkaCommittedOffset]

  private static func coordinators(
    of groups: [String], _ connection: inout BrokerConnection
  ) async throws -> [String: Result<BrokerAddress, KafkaClientError>] {
    let takesMany = try connection.version(of: .findCoordinator) >= firstVersionWithManyCoordinators
    var results: [String: Result<BrokerAddress, KafkaClientError>] = [:]
    for piece in groups.pieces(of: takesMany ? groupsPerRequest : 1) {
      let found = try await connection.send(FindCoordinatorRequest.with { $0.keys = piece.map(Text.init) }).coordinators
      for group in piece {
        guard let coordinator = found.first(where: { !takesMany || $0.key == group }) else {
          results[group] = .failure(omitted(group, by: connection.broker))
          continue
        }
        let address = HostPort(host: coordinator.host, port: Int(coordinator.port))
        results[group] =
          connection.error(coordinator.error, "the coordinator of group \(group)", needs: .group(group)).map {
            .failure($0)
          }
          ?? .success(BrokerAddress(address: address, id: coordinator.broker))
      }
    }
    return results
  }

  private static func starts(
    of groups: [String], ends: [KafkaPartition: Int64], _ connection: inout BrokerConnection
  ) async throws -> [String: Result<Offsets, KafkaClientError>] {
    guard (try? connection.version(of: .describeShareGroupOffsets)) != nil else {
      throw KafkaClientError(
        code: .unsupportedVersion, isTransient: false,
        "\(connection.broker) does not tell where share groups start: upgrade it to Kafka 4.1 or later")
    }
    var results: [String: Result<Offsets, KafkaClientError>] = [:]
    for piece in groups.pieces(of: groupsPerRequest) {
      var request = DescribeShareGroupOffsetsRequest()
      request.groups = piece.map { name in .with { $0.name = name } }
      for group in try await connection.send(request).groups {
        let subject = "the start of share group \(group.name)"
        var error =
          group.error == .groupNotFound ? nil : connection.error(group.error, subject, needs: .group(group.name))
        var starts = Offsets()
        for topic in group.topics {
          for part in topic.partitions where part.error != .unknownTopicOrPartition {
            error = error ?? connection.error(part.error, subject, needs: .topic(topic.name, operation: "Describe"))
            let partition = KafkaPartition(topic.name, part.index)
            let end = part.lag == 0 ? ends[partition] : nil
            starts[partition] = .init(offset: max(part.startOffset, end ?? part.startOffset), metadata: "")
          }
        }
        results[group.name] = error.map { .failure($0) } ?? .success(starts)
      }
    }
    return results
  }

  private static func offsets(
    of groups: [String], _ connection: inout BrokerConnection
  ) async throws -> [String: Result<Offsets, KafkaClientError>] {
    let takesMany = try connection.version(of: .offsetFetch) >= firstVersionWithManyGroups
    var results: [String: Result<Offsets, KafkaClientError>] = [:]
    for piece in groups.pieces(of: takesMany ? groupsPerRequest : 1) {
      var request = OffsetFetchRequest()
      (request.groups, request.requiresStable) = (piece.map { name in .with { $0.name = name } }, true)
      for group in try await connection.send(request).groups {
        let name = takesMany ? group.name : piece[0]
        let subject = "the offsets of group \(name)"
        var error = group.error == .groupNotFound ? nil : connection.error(group.error, subject, needs: .group(name))
        var offsets = Offsets()
        for topic in group.topics {
          // The offsets of a deleted topic are nobody's loss.
          for part in topic.partitions where part.error != .unknownTopicOrPartition {
            error = error ?? connection.error(part.error, subject, needs: .topic(topic.name, operation: "Describe"))
            guard part.offset >= 0 else { continue }
            offsets[KafkaPartition(topic.name, part.index)] = .init(offset: part.offset, metadata: part.metadata ?? "")
          }
        }
        results[name] = error.map { .failure($0) } ?? .success(offsets)
      }
    }
    return results
  }
}
