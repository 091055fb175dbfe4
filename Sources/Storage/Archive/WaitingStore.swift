import NIOCore

/// Waits for a store that is out of reach, so that an outage does not cost a restore what it has done.
struct WaitingStore: ObjectStore {
  /// While listings work, an object that cannot be had this often is not coming: it is forbidden, or in cold storage.
  private static let attemptsPerObject = 5

  let store: any ObjectStore
  let timeouts: Restore.Timeouts
  let note: @Sendable (String) -> Void

  func get(_ key: String, _ range: Range<UInt64>) async throws -> ByteBuffer {
    var attempts = 0
    while true {
      do { return try await store.get(key, range) } catch {
        try Task.checkCancellation()
        attempts += 1
        // The listing returns when the store is back.
        guard let bytes = try await list(key)[key], bytes >= range.upperBound else { throw error }
        guard attempts >= Self.attemptsPerObject else { continue }
        // A restore would take an `ArchiveError` for a lack in the archive.
        guard let failure = error as? ArchiveError, failure.refusal == nil else { throw error }
        throw Outage(description: "the store has \(key), but keeps failing to send it: \(error)")
      }
    }
  }

  func list(_ prefix: String) async throws -> [String: UInt64] {
    let start = ContinuousClock.now
    var isNoted = false
    while true {
      do { return try await store.list(prefix) } catch {
        try Task.checkCancellation()
        guard .now - start < timeouts.outage else {
          throw Outage(description: "the store has been out of reach for too long: \(error)")
        }
        if !isNoted {
          note("waiting for the store for up to \(timeouts.outage.components.seconds / 60) minutes: \(error)")
        }
        isNoted = true
        try await Task.sleep(for: timeouts.pause)
      }
    }
  }

  func put(_ key: String, bytes: UInt64, read: (Range<UInt64>) async throws -> ByteBuffer) async throws {
    try await store.put(key, bytes: bytes, read: read)
  }

  func store(at url: String) throws -> any ObjectStore {
    WaitingStore(store: try store.store(at: url), timeouts: timeouts, note: note)
  }

  func delete(_ key: String) async throws { try await store.delete(key) }
}

/// The store was waited for in vain.
struct Outage: Error, CustomStringConvertible {
  var description: String
}
