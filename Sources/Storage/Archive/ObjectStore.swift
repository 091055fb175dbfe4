import FoundationEssentials
import LogFormat
package import NIOCore
import NIOPosix
import ReplicatedState

/// The object storage operations that an archive needs. An object appears whole or not at all; a listing may be late; a
/// call that fails may have had its effect all the same.
package protocol ObjectStore: Sendable {
  /// - Parameter read: gives a part of the content; it may be asked for a part again.
  func put(_ key: String, bytes: UInt64, read: (Range<UInt64>) async throws -> ByteBuffer) async throws
  func get(_ key: String, _ range: Range<UInt64>) async throws -> ByteBuffer
  /// The size of each object whose key begins so.
  func list(_ prefix: String) async throws -> [String: UInt64]
  /// Succeeds if there is none.
  func delete(_ key: String) async throws
  /// Another folder of the same service, reached with the same credentials, for as long as this one is open.
  func store(at url: String) throws -> any ObjectStore
  /// - Parameter source: from ``store(at:)``.
  func copy(_ sourceKey: String, from source: any ObjectStore, to key: String, bytes: UInt64) async throws
}

extension ObjectStore {
  /// For a service with one folder.
  package func store(at url: String) throws -> any ObjectStore { self }

  package func copy(_ sourceKey: String, from source: any ObjectStore, to key: String, bytes: UInt64) async throws {
    try await copyByDownload(sourceKey, from: source, to: key, bytes: bytes)
  }

  /// Copies through this process.
  package func copyByDownload(
    _ sourceKey: String, from source: any ObjectStore, to key: String, bytes: UInt64
  ) async throws {
    try await put(key, bytes: bytes) { try await source.read(sourceKey, $0, of: bytes) }
  }

  func put(_ key: String, _ content: ByteBuffer) async throws {
    try await put(key, bytes: UInt64(content.readableBytes)) {
      content.getSlice(at: content.readerIndex + Int($0.lowerBound), length: $0.count) ?? ByteBuffer()
    }
  }
}

package struct ArchiveError: Error, Equatable, CustomStringConvertible {
  package var description: String
  /// The service's words, if it has answered in a way that no retry changes.
  var refusal: String?

  package init(_ description: String, refusal: String? = nil) {
    (self.description, self.refusal) = (description, refusal)
  }
}

extension NIOThreadPool? {
  /// Without threads, the caller may block.
  func run<Result: Sendable>(_ work: @escaping @Sendable () throws -> Result) async throws -> Result {
    guard let self else { return try work() }
    return try await self.runIfActive(work)
  }
}

extension Timestamp {
  /// In UTC, rounded down to the second.
  package var rfc3339: String { Date(timeIntervalSince1970: Double(microseconds / 1_000_000)).formatted(.iso8601) }
}
