import NIOCore
package import ReplicatedState

/// The store works, but one object is missing, damaged or refused. Asking again does not help.
package struct ObjectFault: Error, Equatable, CustomStringConvertible {
  enum Kind: Equatable {
    case missing
    case damaged(String)
    /// The store lists the object and will not give it, as when it is in cold storage.
    case refused(String)
  }

  var key: String
  var kind = Kind.missing
  /// The byte at which a merged file was found damaged, if that is known.
  package var position: UInt64?

  package var isMissing: Bool { kind == .missing }
  var damage: String? { if case .damaged(let why) = kind { why } else { nil } }

  package var description: String {
    switch kind {
    case .missing: "\(key) is missing"
    case .damaged(let why): "\(key) is damaged: \(why)"
    case .refused(let why): "\(key) cannot be read, so check its storage class and the credentials: \(why)"
    }
  }
}

extension ObjectFault {
  package init(key: String, damage: String, position: UInt64? = nil) {
    self.init(key: key, kind: .damaged(damage), position: position)
  }

  /// A file may have runs of thousands of partitions, and a message has to fit a line of a log.
  private static let namedRanges = 16

  /// - Parameter records: those that the object has.
  package func description(with records: [PartitionOffsets]) -> String {
    records.isEmpty ? description : "\(self) (\(records.summary(limit: Self.namedRanges)))"
  }
}

extension ObjectStore {
  /// Gets a part of an object that should have `bytes` bytes.
  ///
  /// - Parameter blamesRefusal: whether it is a fault of the object if the store lists it and refuses to give it.
  /// - Throws: ``ObjectFault`` if a listing shows that the object is to blame for a failure, and not the store.
  func read(
    _ key: String, _ range: Range<UInt64>, of bytes: UInt64, blamesRefusal: Bool = false
  ) async throws -> ByteBuffer {
    do { return try await get(key, range) } catch {
      try Task.checkCancellation()
      if error is Outage { throw error }
      guard let found = try await list(key)[key] else { throw ObjectFault(key: key) }
      guard found == bytes else { throw ObjectFault(key: key, damage: "it has \(found) bytes instead of \(bytes)") }
      guard blamesRefusal, let reason = (error as? ArchiveError)?.refusal else { throw error }
      throw ObjectFault(key: key, kind: .refused(reason))
    }
  }
}
