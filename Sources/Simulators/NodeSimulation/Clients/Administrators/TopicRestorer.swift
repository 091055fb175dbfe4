import Broker
import GroupProtocols
import KafkaProtocol
import LogFormat
import ReplicatedState

/// Writes a record and a group's offset to a new topic, and deletes the topic. Then it restores it, or purges it and tries to.
final class TopicRestorer {
  private struct Draft {
    var name: String
    var id: KafkaID
    /// Which is also the group's offset.
    var record: Int
  }

  private static let group = "drafts"

  private let context: ClientContext
  private let client: KafkaClient
  private var drafts = 0

  init(_ context: ClientContext) {
    self.context = context
    client = KafkaClient("restorer", context, coordinated: (.group, Self.group))
  }

  func start() {
    guard !context.isFinishing else { return client.close() }
    drafts += 1
    let name = "draft-\(drafts)"
    client.create(name) { [self] in
      client.describeExisting(name) { [self] in fill(Draft(name: name, id: $0.id, record: drafts)) }
    }
  }

  private func fill(_ draft: Draft) {
    let partition = PartitionKey(topic: draft.name, index: 0)
    client.retry(ProduceRequest([TopicRecord(id: draft.record)], to: partition), to: .leader) { [self] _, error, _ in
      guard error == .none else { return client.unexpected(error, from: .produce) }
      var commit = OffsetCommitRequest.with { ($0.group, $0.generation) = (Self.group, -1) }
      commit.topics = partition.listing(.with { $0.offset = Int64(draft.record) })
      client.retry(commit, to: .coordinator) { [self] _, error, _ in
        guard error == .none else { return client.unexpected(error, from: .offsetCommit) }
        delete(draft)
      }
    }
  }

  private func delete(_ draft: Draft) {
    let request = DeleteTopicsRequest.with { $0.topics = [.with { $0.id = draft.id }] }
    client.retry(request, to: .leader) { [self] _, error, isRetry in
      // A late copy of the request would delete the topic again.
      guard !isRetry else { return start() }
      guard error == .none else { return client.unexpected(error, from: .deleteTopics) }
      // Merges may pass the topic meanwhile.
      context.world.schedule(in: context.milliseconds(0...context.pick([0, 1000]))) { [self] in
        guard context.oneIn(4) else { return restore(draft, wasPurged: false) }
        administer {
          $0.purge(Self.name(draft.name), id: TopicID(draft.id), for: $1, completion: $2)
        } then: {
          [self] refusal in
          if let refusal { context.reporter.fail("only documented errors", "purging \(draft.name): \(refusal)") }
          restore(draft, wasPurged: true)
        }
      }
    }
  }

  private func restore(_ draft: Draft, wasPurged: Bool) {
    let name = context.oneIn(2) ? draft.name : "restored-\(draft.name)"
    administer {
      $0.undelete(Self.name(draft.name), id: TopicID(draft.id), as: Self.name(name), for: $1, completion: $2)
    } then: { [self] refusal in
      switch refusal {
      case nil:
        context.reporter.require(!wasPurged, "deleted topics stay deleted", "\(draft.name) is back after its purge")
        return verify(draft, as: name)
      case .notDeleted:
        context.reporter.require(
          wasPurged || context.world.purgesEarly, "a deleted topic can be restored", "\(draft.name) is gone")
        context.world.cover("a purged topic is not restored")
      // By a late copy of CreateTopics.
      case .nameTaken:
        context.reporter.require(name == draft.name, "a deleted topic can be restored", "\(name) is taken")
      }
      context.pause(then: start)
    }
  }

  private func verify(_ draft: Draft, as name: String) {
    let (check, partition) = ("a restored topic is as it was", PartitionKey(topic: name, index: 0))
    client.describeExisting(name) { [self] topic in
      context.reporter.require(topic.id == draft.id, check, "\(name) has another ID")
      client.scan([partition], at: client.anyNode) { [self] scans in
        let hasRecord = scans.flatMap(\.reads).flatMap(\.entries).contains {
          if case .record(let record, _) = $0.content { record.id == draft.record } else { false }
        }
        context.reporter.require(hasRecord, check, "\(name) lacks its record")
        var request = OffsetFetchRequest()
        request.groups = [.with { ($0.name, $0.topics) = (Self.group, partition.listing(Number(0))) }]
        client.retry(request, to: .coordinator) { [self] response, _, _ in
          let offset = response.groups.first?.topics.first?.partitions.first?.offset ?? -1
          context.reporter.require(offset == draft.record, check, "the group has offset \(offset) in \(name)")
          context.world.cover("a deleted topic is restored")
          context.pause(then: start)
        }
      }
    }
  }

  private static func name(_ text: String) -> TopicName {
    do { return try TopicName(text) } catch { preconditionFailure("\(text) is a topic's name: \(error)") }
  }

  /// Asks one node after another, until the answer is final.
  private func administer(
    _ request: @escaping (TopicAdmin, Caller, @escaping TopicAdmin.Completion) -> Void,
    then next: @escaping (UndeleteRefusal?) -> Void
  ) {
    context.world.call(context.pick(context.world.bootstrapServers)) {
      request($0.topicAdmin, $1, $2)
    } completion: {
      [self] (result: Result<Void, BrokerError>?) in
      client.lastEvent = "is told \(result.map { "\($0)" } ?? "nothing") of draft \(drafts)"
      client.note(client.lastEvent)
      switch result {
      case .success: next(nil)
      case .failure(.undelete(let refusal)): next(refusal)
      case nil, .failure(.notWritten), .failure(.unconfirmed): client.backOff { self.administer(request, then: next) }
      case .failure(let error): context.reporter.fail("only documented errors", "draft \(drafts): \(error)")
      }
    }
  }
}

extension TopicID {
  init(_ id: KafkaID) { self.init(high: id.high, low: id.low) }
}
