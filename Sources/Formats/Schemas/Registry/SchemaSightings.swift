/// The schemas that the keys or the values of one topic name, as far as they were read. A value without I/O.
package struct SchemaSightings: Sendable {
  package struct Sighting: Sendable {
    package let identifier: SchemaIdentifier
    /// One key or value that names it, and its header if the name is there.
    let bytes: [UInt8]
    let header: [UInt8]?
    /// Whether the bytes may only happen to begin with a zero.
    var isDoubtful: Bool
  }

  /// Records that name so many IDs which no registry has are plain bytes, and each further one would cost a request.
  private static let mostUnknown = 64
  /// A sample may be as large as a record. An identifier beyond these is noted when it comes again.
  private static let mostOpen = 256

  private var open: [SchemaIdentifier: Sighting] = [:]
  /// The value says whether the verdict rested on a doubt.
  private var cleared: [SchemaIdentifier: Bool] = [:]
  private var hasPlainBytes = false
  private var unknownCount = 0

  package init() {}

  /// The sightings that still need a verdict.
  package var unjudged: [Sighting] {
    open.values.sorted { $0.identifier.description < $1.identifier.description }.map { sighting in
      var sighting = sighting
      if sighting.header == nil, hasPlainBytes || open.count > Self.mostUnknown { sighting.isDoubtful = true }
      return sighting
    }
  }

  package mutating func note(_ bytes: UnsafeRawBufferPointer, header: UnsafeRawBufferPointer?) {
    let named = header.flatMap(SchemaIdentifier.init(header:))
    guard let identifier = named ?? SchemaIdentifier(prefixOf: bytes) else {
      hasPlainBytes = true
      return
    }
    let isDoubtful = named == nil && (hasPlainBytes || Self.hasUsualBinaryForm(bytes))
    guard wants(identifier, isDoubtful: isDoubtful) else { return }
    keep(
      Sighting(
        identifier: identifier, bytes: Array(bytes), header: named == nil ? nil : header.map(Array.init),
        isDoubtful: isDoubtful))
  }

  /// Adds what was noted elsewhere, so that records can be decoded without a lock on this value.
  package mutating func merge(_ other: SchemaSightings) {
    for var sighting in other.open.values {
      if sighting.header == nil, hasPlainBytes { sighting.isDoubtful = true }
      if wants(sighting.identifier, isDoubtful: sighting.isDoubtful) { keep(sighting) }
    }
    if other.hasPlainBytes { hasPlainBytes = true }
  }

  private func wants(_ identifier: SchemaIdentifier, isDoubtful: Bool) -> Bool {
    if let wasDoubtful = cleared[identifier] ?? open[identifier]?.isDoubtful, isDoubtful || !wasDoubtful {
      return false
    }
    return !isDoubtful || unknownCount < Self.mostUnknown && open.count < Self.mostOpen
  }

  private mutating func keep(_ sighting: Sighting) {
    if open.count >= Self.mostOpen, sighting.header == nil { hasPlainBytes = true }
    cleared[sighting.identifier] = nil
    open[sighting.identifier] = sighting
  }

  /// - Parameter isKnown: whether any registry has the schema.
  package mutating func clear(_ sighting: Sighting, isKnown: Bool) {
    // A record that leaves no doubt may have come meanwhile.
    guard open[sighting.identifier]?.bytes == sighting.bytes else { return }
    open[sighting.identifier] = nil
    cleared[sighting.identifier] = sighting.isDoubtful
    if !isKnown { unknownCount += 1 }
    if unknownCount >= Self.mostUnknown { hasPlainBytes = true }
  }

  /// Kafka's `LongSerializer` writes eight bytes, and many formats begin with their length.
  private static func hasUsualBinaryForm(_ bytes: UnsafeRawBufferPointer) -> Bool {
    let length = Int(UInt32(bigEndian: bytes.loadUnaligned(as: UInt32.self)))
    return bytes.count == MemoryLayout<Int64>.size || length == bytes.count || length == bytes.count - 4
  }
}
