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
    /// The cluster has the ID in these subjects, and no registry says what it means at the source.
    case unproved([String])
    /// The cluster lacks the ID, if it is one, and the source's registry is not known.
    case lacking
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

  /// Whether the cluster has a schema, or may hide one from this login.
  package func targetMayHaveSchemas(topic: String) async -> Bool {
    do {
      try await requireReading(topic)
      return try await highestID() != nil
    } catch { return true }
  }

  /// - Throws: if a registry does not respond, or the login may not read the cluster's schemas.
  package func verdict(on sighting: SchemaSightings.Sighting, of topic: String) async throws -> Verdict {
    let request = SchemaRequest(identifier: sighting.identifier)
    let here = try await target.text(for: request)
    if here == nil { try await requireReading(topic) }
    guard let source, let there = try await source.text(for: request) else {
      return try await verdict(withoutSourceOn: sighting, isHere: here != nil)
    }
    if let here, Self.isSame(here, there) { return .harmless }
    if sighting.isDoubtful, try await !source.reads(sighting, for: request) { return .harmless }
    guard here == nil else { return .taken(try await target.subjects(of: sighting.identifier)) }
    return try await mayBeGivenOut(sighting.identifier) ? .unclaimed : .absent
  }

  /// A schema that reads a record need not be its own, even in the topic's subject, so nothing here counts as proof.
  private func verdict(withoutSourceOn sighting: SchemaSightings.Sighting, isHere: Bool) async throws -> Verdict {
    // The cluster's own GUIDs are digests, so it gives none to another schema.
    guard case .id(let id) = sighting.identifier else { return .harmless }
    guard isHere else {
      guard !sighting.isDoubtful, !compares else { return .unknown }
      // A cluster with mirrored topics gives out none of the lower IDs.
      guard id > reach, try await mayBeGivenOut(sighting.identifier) else { return .lacking }
      return .unclaimed
    }
    if sighting.isDoubtful, try await !target.reads(sighting, for: SchemaRequest(identifier: sighting.identifier)) {
      return .harmless
    }
    return .unproved(try await target.subjects(of: sighting.identifier))
  }

  /// Lists leave out what the login may not read. This request is refused instead.
  private func requireReading(_ topic: String) async throws { _ = try await target.own(.level, of: "\(topic)-value") }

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
