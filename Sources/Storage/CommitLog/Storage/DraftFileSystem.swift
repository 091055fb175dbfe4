import Glibc
import NIOCore
import Synchronization

/// A file system that reads another one, and keeps every change in memory.
///
/// Work that may end in a refusal runs here first. So the code that decides is the code that changes, and a refusal
/// leaves every byte as it was. Writes through a memory map are not kept, since only indexes have those.
final class DraftFileSystem: FileSystem {
  private struct State {
    /// The files that were opened or changed, by path. A nil value marks a name that was removed.
    var files: [String: DraftContent?] = [:]
    var directories: Set<String> = []
    var hasChangedNames = false
  }

  private let base: any FileSystem
  private let checksWriteAccess: Bool
  private let isWriteOnly: @Sendable (String) -> Bool
  private let state = Mutex(State())

  /// - Parameters:
  ///   - checksWriteAccess: opens the real files in the requested mode, to meet the errors that a change would meet.
  ///   - isWriteOnly: whether a new file at that path is a large copy that nobody reads back. Its bytes are dropped.
  init(
    over base: any FileSystem, checksWriteAccess: Bool,
    isWriteOnly: @escaping @Sendable (String) -> Bool = { _ in false }
  ) {
    self.base = base
    self.checksWriteAccess = checksWriteAccess
    self.isWriteOnly = isWriteOnly
  }

  var hasChanges: Bool {
    state.withLock { $0.hasChangedNames || $0.files.values.contains { $0?.isChanged == true } }
  }

  var bootID: UInt64? { base.bootID }

  func makeDirectory(_ path: String) throws(LogError) -> DirectoryCreation {
    let (parent, name) = Self.split(path)
    guard try !names(inDirectory: parent).contains(name) else { return .present }
    state.withLock {
      $0.directories.insert(path)
      $0.hasChangedNames = true
    }
    return .made
  }

  func names(inDirectory path: String) throws(LogError) -> [String] {
    let state = state.withLock { $0 }
    var names = Set(state.directories.contains(path) ? [] : try base.names(inDirectory: path))
    for (file, content) in state.files {
      guard case (path, let name) = Self.split(file) else { continue }
      // The base says whether a file that was only opened is still there.
      if content == nil { names.remove(name) } else if content?.origin != file { names.insert(name) }
    }
    return names.union(state.directories.map(Self.split).filter { $0.parent == path }.map(\.name)).sorted()
  }

  private static func split(_ path: String) -> (parent: String, name: String) {
    guard let slash = path.lastIndex(of: "/") else { return (".", path) }
    return (String(path[..<slash]), String(path[slash...].dropFirst()))
  }

  func syncDirectory(_ path: String) {}

  func hasFile(_ path: String) -> Bool {
    guard let known = state.withLock({ $0.files[path] }) else { return base.hasFile(path) }
    guard let content = known else { return false }
    return content.origin.map(base.hasFile) ?? true
  }

  func open(_ path: String, _ mode: FileMode) throws(LogError) -> any File {
    if mode == .created || (mode == .kept && !hasFile(path)) {
      let content = DraftContent(origin: nil, dropsBytes: isWriteOnly(path))
      set(content, at: path)
      return DraftFile(path: path, content: content, original: nil)
    }
    let content = try content(at: path, for: "open")
    var original: (any File)?
    if let origin = content.origin {
      original = try base.open(origin, checksWriteAccess && mode != .reading ? .existing : .reading)
    }
    state.withLock { $0.files[path] = content }
    return DraftFile(path: path, content: content, original: original)
  }

  func openRefusingLink(_ path: String) throws(LogError) -> any File {
    if let origin = try content(at: path, for: "open").origin { _ = try base.openRefusingLink(origin) }
    return try open(path, .reading)
  }

  func rename(_ path: String, to target: String) throws(LogError) {
    set(try content(at: path, for: "rename"), at: target)
    set(nil, at: path)
  }

  func remove(_ path: String) {
    if hasFile(path) { set(nil, at: path) }
  }

  private func content(at path: String, for operation: String) throws(LogError) -> DraftContent {
    guard let content = state.withLock({ $0.files[path] }) ?? DraftContent(origin: path, dropsBytes: false) else {
      throw .io(operation: operation, file: path, errno: ENOENT)
    }
    return content
  }

  private func set(_ content: DraftContent?, at path: String) {
    state.withLock {
      $0.files[path] = .some(content)
      $0.hasChangedNames = true
    }
  }
}

/// The changes of one file, which all its handles share. It holds no descriptor, for a log may have thousands of files.
private final class DraftContent: Sendable {
  struct Changes {
    var length: UInt64
    /// The original's bytes count up to here.
    var originalEnd: UInt64
    /// In the order in which they were written.
    var writes: [(position: UInt64, bytes: ByteBuffer)] = []
  }

  /// The path of the real file; nil for a new one.
  let origin: String?
  let dropsBytes: Bool
  let changes = Mutex<Changes?>(nil)

  init(origin: String?, dropsBytes: Bool) {
    self.origin = origin
    self.dropsBytes = dropsBytes
  }

  var isChanged: Bool { changes.withLock { $0 != nil } }
}

private final class DraftFile: File {
  let path: String
  private let content: DraftContent
  private let original: (any File)?

  init(path: String, content: DraftContent, original: (any File)?) {
    self.path = path
    self.content = content
    self.original = original
  }

  func size() throws(LogError) -> UInt64 {
    if let length = content.changes.withLock({ $0?.length }) { return length }
    return try original?.size() ?? 0
  }

  func read(at position: UInt64, count: Int) throws(LogError) -> ByteBuffer {
    guard let changes = content.changes.withLock({ $0 }) else {
      return try original?.read(at: position, count: count) ?? ByteBuffer()
    }
    guard position < changes.length else { return ByteBuffer() }
    let end = min(position + UInt64(count), changes.length)
    var result = ByteBuffer(repeating: 0, count: Int(end - position))
    if let original, position < changes.originalEnd {
      result.setBuffer(try original.read(at: position, count: Int(min(end, changes.originalEnd) - position)), at: 0)
    }
    for (start, bytes) in changes.writes {
      let overlap = (start..<start + UInt64(bytes.readableBytes)).clamped(to: position..<end)
      guard !overlap.isEmpty else { continue }
      let part = bytes.readableBytesView.dropFirst(Int(overlap.lowerBound - start)).prefix(overlap.count)
      result.setBytes(part, at: Int(overlap.lowerBound - position))
    }
    return result
  }

  func write(_ buffers: [ByteBuffer], at position: UInt64) throws(LogError) {
    try change { changes in
      var next = position
      for buffer in buffers {
        if !content.dropsBytes { changes.writes.append((next, buffer)) }
        next += UInt64(buffer.readableBytes)
      }
      changes.length = max(changes.length, next)
    }
  }

  func allocate(from start: UInt64, to end: UInt64) throws(LogError) {
    try change { $0.length = max($0.length, end) }
  }

  func truncate(to length: UInt64) throws(LogError) {
    try change { changes in
      changes.length = length
      changes.originalEnd = min(changes.originalEnd, length)
      changes.writes = changes.writes.filter { $0.position < length }.map { position, bytes in
        (position, ByteBuffer(bytes.readableBytesView.prefix(Int(length - position))))
      }
    }
  }

  private func change(_ body: (inout DraftContent.Changes) -> Void) throws(LogError) {
    let length = try size()
    var changes = content.changes.withLock { $0.take() } ?? .init(length: length, originalEnd: length)
    body(&changes)
    content.changes.withLock { [changes] in $0 = changes }
  }

  func sync() {}

  func lock() -> Bool { true }

  func map(length: Int) throws(LogError) -> any MemoryMap {
    let memory = AnonymousMemory(length: length)
    try read(at: 0, count: length).withUnsafeReadableBytes { memory.bytes.copyMemory(from: $0) }
    return memory
  }
}
