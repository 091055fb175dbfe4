import Archive
import NIOCore
import Synchronization

/// Object storage that a test can look into, change, and make fail.
final class MemoryStore: ObjectStore {
  struct Refused: Error {}

  private let contents: Mutex<[String: ByteBuffer]>
  private let hook = Mutex<@Sendable (_ method: String, _ key: String) async throws -> Void>({ _, _ in })
  private let dropsAnswers = Mutex(false)
  private let calls = Mutex<[String]>([])

  init(_ objects: [String: ByteBuffer] = [:]) { contents = Mutex(objects) }

  var objects: [String: ByteBuffer] {
    get { contents.withLock { $0 } }
    set { contents.withLock { $0 = newValue } }
  }

  /// Uploads have their effect, and fail.
  var losesAnswers: Bool {
    get { dropsAnswers.withLock { $0 } }
    set { dropsAnswers.withLock { $0 = newValue } }
  }

  func keys(_ prefix: String) -> [String] { objects.keys.filter { $0.hasPrefix(prefix) }.sorted() }

  func count(of method: String) -> Int { calls.withLock { $0.count { $0 == method } } }

  /// `body` runs before each request, and fails it by throwing.
  func beforeEachRequest(_ body: @escaping @Sendable (_ method: String, _ key: String) async throws -> Void) {
    hook.withLock { $0 = body }
  }

  func flipBit(of key: String) {
    contents.withLock { objects in
      guard var bytes = objects[key].map({ Array($0.readableBytesView) }) else { return }
      bytes[bytes.count / 2] ^= 1
      objects[key] = ByteBuffer(bytes: bytes)
    }
  }

  private func request(_ method: String, _ key: String) async throws {
    calls.withLock { $0.append(method) }
    let body = hook.withLock { $0 }
    try await body(method, key)
  }

  func put(_ key: String, bytes: UInt64, read: (Range<UInt64>) async throws -> ByteBuffer) async throws {
    try await request("PUT", key)
    let content = try await read(0..<bytes)
    contents.withLock { $0[key] = content }
    if losesAnswers { throw Refused() }
  }

  func get(_ key: String, _ range: Range<UInt64>) async throws -> ByteBuffer {
    try await request("GET", key)
    guard let part = objects[key]?.slice().getSlice(at: Int(range.lowerBound), length: range.count) else {
      throw Refused()
    }
    return part
  }

  func list(_ prefix: String) async throws -> [String: UInt64] {
    try await request("LIST", prefix)
    return objects.filter { $0.key.hasPrefix(prefix) }.mapValues { UInt64($0.readableBytes) }
  }

  func delete(_ key: String) async throws {
    try await request("DELETE", key)
    contents.withLock { $0[key] = nil }
  }
}
