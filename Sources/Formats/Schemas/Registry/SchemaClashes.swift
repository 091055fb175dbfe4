/// Decides whether records from elsewhere would be read with the right schema in the cluster.
package struct SchemaClashes: Sendable {
  package enum Verdict: Equatable, Sendable {
    /// No registry has the schema, and the cluster is not about to give out the ID.
    case unknown
    case harmless
    /// The cluster lacks the schema, and will not give its ID to another.
    case absent
    /// The cluster lacks the schema, and may give its ID to another.
    case unclaimed
    /// The ID means another schema in the cluster, which has it in these subjects.
    case taken([String])
    /// The login may not read the cluster's schemas.
    case denied

    // Without the source's registry, these are all that can be told.

    /// The cluster's schema reads the record, and is in a subject of its topic.
    case plausible
    /// The cluster may give out the ID, if it is one.
    case lacking
    /// The cluster has the ID in these subjects, and little speaks for or against its schema.
    case unproved([String])
    /// The cluster has the ID only in these subjects, which all belong to topics outside the mirror.
    case foreign([String])
  }

  private let source: RegistryReader?
  private let target: RegistryReader
  private let reach: Int

  /// - Parameters:
  ///   - source: the registry that the records were written with, if it is known.
  ///   - reach: the cluster is expected to give out no more than so many IDs.
  package init(source: RegistryReader?, target: RegistryReader, reach: Int) {
    self.source = source
    self.target = target
    self.reach = reach
  }

  /// Whether the source's registry is known, so that a clash can be proved.
  package var compares: Bool { source != nil }

  /// Whether the cluster shows this login any schema.
  package func targetHasSchemas() async throws -> Bool {
    do { return try await highestID() != nil } catch let failure as RegistryFailure where failure == .absent {
      return false
    }
  }

  /// - Parameter otherTopics: gives the cluster's topics that are outside the mirror.
  package func verdict(
    on sighting: SchemaSightings.Sighting, of topic: String, isKey: Bool, otherTopics: () async throws -> Set<String>
  ) async throws -> Verdict {
    do {
      let verdict =
        if let source { try await compare(sighting, with: source) } else {
          try await guess(at: sighting, of: topic, isKey: isKey, otherTopics)
        }
      switch verdict {
      // These rest on lists, which leave out what the login may not read. This request is refused instead.
      case .unclaimed, .foreign: _ = try await target.own(.level, of: "\(topic)-value")
      default: break
      }
      return verdict
    } catch let failure as RegistryFailure where failure == .absent {
      return .unknown
    } catch let refusal as ClusterRegistry.Refusal where refusal.status == 403 { return .denied }
  }

  private func compare(_ sighting: SchemaSightings.Sighting, with source: RegistryReader) async throws -> Verdict {
    let request = SchemaRequest(identifier: sighting.identifier)
    let here = try await target.text(for: request)
    guard let there = try await source.text(for: request) else { return .unknown }
    if let here, Self.isSame(here, there) { return .harmless }
    if sighting.isDoubtful, try await !source.reads(sighting, for: request) { return .harmless }
    guard here != nil else { return try await mayBeGivenOut(sighting.identifier) ? .unclaimed : .absent }
    return .taken(try await target.subjects(of: sighting.identifier))
  }

  private func guess(
    at sighting: SchemaSightings.Sighting, of topic: String, isKey: Bool, _ otherTopics: () async throws -> Set<String>
  ) async throws -> Verdict {
    // The cluster's own GUIDs are digests, so it gives none to another schema.
    guard case .id = sighting.identifier else { return .harmless }
    let request = SchemaRequest(identifier: sighting.identifier)
    guard try await target.text(for: request) != nil else {
      guard !sighting.isDoubtful, try await mayBeGivenOut(sighting.identifier) else { return .unknown }
      return .lacking
    }
    let isRead = try await target.reads(sighting, for: request)
    guard isRead || !sighting.isDoubtful else { return .harmless }
    let subjects = try await target.subjects(of: sighting.identifier)
    let owners = Set(subjects.map { subject in subject.lastIndex(of: "-").map { String(subject[..<$0]) } ?? "" })
    if owners.contains(topic) { return isRead ? .plausible : .unproved(subjects) }
    // Keys often begin with a small number, as the windowed ones of Kafka Streams do.
    guard isRead || !isKey, !owners.isEmpty, owners.isSubset(of: try await otherTopics()) else {
      return .unproved(subjects)
    }
    return .foreign(subjects)
  }

  private func highestID() async throws -> Int? {
    try await target.get(["/schemas?deleted=true&limit=1&fetchMaxId=true"])[0]?.elements?.first?["maxId"]?.int
  }

  private func mayBeGivenOut(_ identifier: SchemaIdentifier) async throws -> Bool {
    guard case .id(let id) = identifier else { return false }
    let highest = try await highestID() ?? 0
    return Int(id) > highest && Int(id) <= highest + reach
  }

  /// An import leaves out metadata.
  private static func isSame(_ here: SchemaText, _ there: SchemaText) -> Bool {
    var there = there
    there.contracts = []
    return here.isSame(as: there)
  }
}

extension RegistryReader {
  /// Lists hidden subjects too. It is empty for a GUID.
  package func subjects(of identifier: SchemaIdentifier) async throws -> [String] {
    guard case .id(let id) = identifier else { return [] }
    return try await get(["/schemas/ids/\(id)/subjects?deleted=true"])[0]?.elements?.compactMap(\.string) ?? []
  }

  fileprivate func text(for request: SchemaRequest) async throws -> SchemaText? {
    try await get([request.path])[0].map(SchemaText.init(answer:))
  }

  /// Whether the sample is a record of the schema.
  fileprivate func reads(_ sample: SchemaSightings.Sighting, for request: SchemaRequest) async throws -> Bool {
    var lookup = RegistryLookup { try await get([$0])[0] }
    let schema = try await lookup.schema(for: request)
    let decoded =
      if let header = sample.header {
        try? schema.choosing(by: SchemaHeader(header)).decode(sample.bytes, id: nil, hasHeader: true)
      } else { try? schema.decode(sample.bytes, id: Schema.id(inFrame: sample.bytes)) }
    return decoded != nil
  }
}
