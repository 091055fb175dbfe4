import NIOCore

/// The store works, but one object is missing or damaged. Asking again does not help.
package struct ObjectFault: Error, Equatable, CustomStringConvertible {
  var key: String
  /// nil: the object is missing.
  var damage: String?

  package var isMissing: Bool { damage == nil }
  package var description: String { damage.map { "\(key) is damaged: \($0)" } ?? "\(key) is missing" }
}

extension ObjectStore {
  /// Gets a part of an object that should have `bytes` bytes.
  ///
  /// - Throws: ``ObjectFault`` if a listing shows that the object is to blame for a failure, and not the store.
  func read(_ key: String, _ range: Range<UInt64>, of bytes: UInt64) async throws -> ByteBuffer {
    do { return try await get(key, range) } catch {
      try Task.checkCancellation()
      if error is Outage { throw error }
      guard let found = try await list(key)[key] else { throw ObjectFault(key: key) }
      guard found == bytes else { throw ObjectFault(key: key, damage: "it has \(found) bytes instead of \(bytes)") }
      throw error
    }
  }
}
