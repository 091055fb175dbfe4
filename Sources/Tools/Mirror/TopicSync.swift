import KafkaClient
import LogFormat
import ReplicatedState

/// Keeps the topics here like those of the source: their existence, partitions and settings.
actor TopicSync {
  /// Settings change rarely, and a refusal waits for a person.
  private static let settingsInterval = Duration.seconds(30)
  /// So much of the new topics is inspected before they are created, and the rest as it is copied.
  private static let sampleBytes = 16 << 20

  private let link: MirrorLink
  private var declared: [String: TopicDeclaration] = [:]
  private var lastSettings: Timestamp?
  /// Why topics could not be declared.
  private(set) var problems: [String: String] = [:]

  init(_ link: MirrorLink) { self.link = link }

  func layout() async throws -> Layout {
    let cluster = try await link.source.cluster()
    var pairs = try link.pairs(in: cluster, try await link.target.view(withOffsets: false))
    let now = link.options.clock()
    let isDue = lastSettings.map { $0.advanced(by: Self.settingsInterval) <= now } ?? true
    let wanted = pairs.filter { pair in
      guard let there = pair.there, pair.problem == nil, pair.here?.isPromoted != true else { return false }
      return isDue || problems[pair.name] == nil && pair.here?.partitions.count != there.leaders.count
    }
    let refused = try await inspect(wanted.filter { $0.here == nil })
    // A mirror that has topics already goes on with them, and reports the others.
    if lastSettings == nil, pairs.allSatisfy({ $0.here == nil }), let first = refused.min(by: { $0.key < $1.key }) {
      throw MirrorError("nothing was copied: topic \(first.key): \(first.value)")
    }
    problems.merge(refused) { $1 }
    if try await declare(wanted.filter { refused[$0.name] == nil }, of: cluster) {
      pairs = try link.pairs(in: cluster, try await link.target.view(withOffsets: false))
    }
    if isDue { lastSettings = now }
    // A topic that is gone from the source, or was promoted, has no problem left.
    let closed = Set(pairs.filter { $0.here?.isPromoted != true }.map(\.name))
    problems = problems.filter { closed.contains($0.key) }
    return Layout(pairs)
  }

  /// Returns why some of these new topics must not be created.
  private func inspect(_ pairs: [TopicPair]) async throws -> [String: String] {
    // The inspector remembers the sample of a topic that was refused.
    try await link.showSample(
      of: pairs.filter { problems[$0.name] == nil }.compactMap(\.there), bytes: Self.sampleBytes)
    var refused: [String: String] = [:]
    for pair in pairs { refused[pair.name] = await link.options.inspector?.problem(of: pair.name, isNew: true) }
    return refused
  }

  /// - Returns: whether any was changed.
  private func declare(_ pairs: [TopicPair], of cluster: KafkaClusterView) async throws -> Bool {
    var isChanged = false
    for (pair, found) in zip(pairs, try await link.declarations(of: pairs, in: cluster)) {
      do {
        let topic = try found.get()
        if declared[pair.name] != topic || pair.here?.partitions.count != topic.partitions {
          try await link.target.declare(topic, validatesOnly: false)
          isChanged = true
        }
        (declared[pair.name], problems[pair.name]) = (topic, nil)
      } catch MirrorRefusal.invalid(let problem, _) {
        problems[pair.name] = problem
      } catch let error as KafkaClientError {
        if !error.isTransient { problems[pair.name] = error.description }
      }
    }
    return isChanged
  }
}

extension MirrorLink {
  /// For each of these topics, all of which the source has.
  func declarations(
    of pairs: [TopicPair], in cluster: KafkaClusterView
  ) async throws -> [Result<TopicDeclaration, KafkaClientError>] {
    let settings = pairs.isEmpty ? [:] : try await source.settings(of: pairs.map(\.name))
    return pairs.map { pair in
      guard let there = pair.there, let found = settings[pair.name] else {
        return .failure(KafkaClientError(isTransient: true, "the source has not described the topic's settings"))
      }
      let origin = MirrorSource(
        mirror: options.name, address: options.address, cluster: cluster.id, topic: TopicID(bytes: there.id))
      return found.map {
        TopicDeclaration(name: pair.name, partitions: there.leaders.count, settings: $0, source: origin)
      }
    }
  }
}
