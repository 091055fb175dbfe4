import Archive
package import NIOCore
import Synchronization
import TestSupport

/// Object storage that refuses calls, loses answers and lists late.
package final class SimulatedStore: ObjectStore {
  package struct Unavailable: Error { package init() {} }

  private struct State {
    var random: SeededGenerator
    var objects: [String: ByteBuffer] = [:]
    var unlisted: [String] = []
    var isReliable = false
    var isDown = false
  }

  private let state: Mutex<State>

  package init(seed: UInt64) { state = Mutex(State(random: SeededGenerator(seed: seed))) }

  package var isReliable: Bool {
    get { state.withLock { $0.isReliable } }
    set { state.withLock { ($0.isReliable, $0.unlisted) = (newValue, []) } }
  }

  /// Every call fails.
  package var isDown: Bool {
    get { state.withLock { $0.isDown } }
    set { state.withLock { $0.isDown = newValue } }
  }

  /// As somebody with the bucket's console sees and changes them.
  package var objects: [String: ByteBuffer] {
    get { state.withLock { $0.objects } }
    set { state.withLock { $0.objects = newValue } }
  }

  /// A reliable store with the objects that this one has now.
  package var snapshot: SimulatedStore {
    let (copy, objects) = (SimulatedStore(seed: 0), state.withLock { $0.objects })
    copy.state.withLock { ($0.objects, $0.isReliable) = (objects, true) }
    return copy
  }

  var keys: [String] { state.withLock { $0.objects.keys.sorted() } }

  package func put(_ key: String, bytes: UInt64, read: (Range<UInt64>) async throws -> ByteBuffer) async throws {
    let content = try await read(0..<bytes)
    try call { state in
      guard state.objects[key] ?? content == content else { throw BrokenPromise("\(key) gets another content") }
      if state.objects.updateValue(content, forKey: key) == nil, !state.isReliable, Bool.random(using: &state.random) {
        state.unlisted = state.unlisted.suffix(2) + [key]
      }
    }
  }

  package func get(_ key: String, _ range: Range<UInt64>) async throws -> ByteBuffer {
    try call { state in
      guard let part = state.objects[key]?.slice().getSlice(at: Int(range.lowerBound), length: range.count) else {
        throw BrokenPromise("\(key) is needed, and not in the archive")
      }
      return part
    }
  }

  package func list(_ prefix: String) throws -> [String: UInt64] {
    try call { state in
      defer { state.unlisted = [] }
      return state.objects.filter { [state] in $0.key.hasPrefix(prefix) && !state.unlisted.contains($0.key) }.mapValues
      { UInt64($0.readableBytes) }
    }
  }

  package func delete(_ key: String) throws { try call { $0.objects[key] = nil } }

  /// One call in ten fails, before its effect or after.
  private func call<Result: Sendable>(_ effect: (inout State) throws -> Result) throws -> Result {
    try state.withLock { state in
      guard !state.isDown else { throw Unavailable() }
      let fault = state.isReliable ? nil : Int.random(in: 0..<20, using: &state.random)
      guard fault != 0 else { throw Unavailable() }
      let result = try effect(&state)
      guard fault != 1 else { throw Unavailable() }
      return result
    }
  }
}
