import Archive
import MergeSimulator
import NIOCore
import PlantedFaults
import ReplicaInterface
import SimulatorCore

/// The object store as one process reaches it: requests and answers take time, and those of a dead process have no effect.
struct StoreConnection: ObjectStore {
  let store: SimulatedStore
  let process: SimulatedProcess
  let longestDelayMicroseconds: UInt64
  /// Runs when an object was to get another content.
  let onOverwrite: @Sendable (String) -> Void
  let onDelete: @Sendable (String) -> Void

  func put(_ key: String, bytes: UInt64, read: (Range<UInt64>) async throws -> ByteBuffer) async throws {
    let content = try await read(0..<bytes)
    try await call {
      do { try await store.put(key, bytes: bytes) { _ in content } } catch {
        if !(error is SimulatedStore.Unavailable) { onOverwrite(key) }
        throw error
      }
    }
    if PlantedTierFault.evictedBeforeCommit.isPlanted, let folder = key.firstRange(of: "/files/") {
      try process.disk.remove("\(Node.directory)/\(key[folder.upperBound...])")
    }
  }

  func get(_ key: String, _ range: Range<UInt64>) async throws -> ByteBuffer {
    try await call { try await store.get(key, range) }
  }

  func list(_ prefix: String) async throws -> [String: UInt64] { try await call { try store.list(prefix) } }

  func delete(_ key: String) async throws {
    try await call {
      onDelete(key)
      try store.delete(key)
    }
  }

  private func call<Value>(_ request: () async throws -> Value) async throws -> Value {
    try await travel()
    guard !process.isDead else { throw SimulatedStore.Unavailable() }
    let answer = try await request()
    try await travel()
    return answer
  }

  private func travel() async throws {
    try await process.sleep(for: .microseconds(process.random() % longestDelayMicroseconds))
  }
}
