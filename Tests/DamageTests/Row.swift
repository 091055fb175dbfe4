/// A kind of file in a data directory.
struct Row: Sendable {
  /// As in the table of docs/internals/formats.md. Whatever stands in angle brackets, and `*`, can be any text.
  let name: String
  /// The scenes in which it is harmed. Each must have such a file.
  let scenes: [Scene.Contents]

  private init(_ name: String, in scenes: Scene.Contents...) {
    self.name = name
    self.scenes = scenes
  }

  static let all = [
    Row("meta", in: .log, .topics),
    Row("vote", in: .log, .topics),
    Row("end", in: .log, .topics),
    Row("lock", in: .log),
    Row("<index>.store", in: .log, .topics, .merged),
    Row("<index>.index", in: .log),
    Row("<index>.partitions", in: .topics),
    Row("*.times", in: .topics),
    Row("<index>-<n>-<checksum>.merged", in: .topics),
    Row("<index>.state", in: .topics, .merged),
    Row("<index>.head", in: .topics),
    Row("<number>.runs", in: .tiered),
    Row("retention", in: .topics),
    Row("reserve.new", in: .topics),
    Row("merge-reserve.new", in: .topics),
  ]

  func matches(_ file: String) -> Bool {
    guard let wildcard = name.lastIndex(where: { $0 == ">" || $0 == "*" }) else { return file == name }
    return file.hasSuffix(name[name.index(after: wildcard)...]) && !file.contains("/")
  }

  /// Returns the files to harm. Opening a log treats the oldest segment and the last one differently from the rest.
  func choose(among names: some Sequence<String>) -> [(label: String, file: String)] {
    let files = names.filter(matches).sorted()
    guard let oldest = files.first, let last = files.last else { return [] }
    guard files.count > 1 else { return [(name, oldest)] }
    let middle = files.count > 2 && name.hasSuffix(".store") ? [("middle \(name)", files[files.count / 2])] : []
    return [("oldest \(name)", oldest)] + middle + [("last \(name)", last)]
  }
}

/// A column of the table.
enum Harm: String, CaseIterable, Sendable {
  case removed
  case emptied
  case cut
  case flippedInHeader = "bit flipped in the header"
  case flippedInCheckpoint = "bit flipped in the checkpoint"
  case flipped = "bit flipped in the middle"
  case older = "replaced by an older copy"
  case unreadable = "unreadable for a while"

  /// The layout of a store's header; see docs/internals/formats.md.
  private static let storeHeaderBytes = 80

  /// Returns the contents that the file gets: nil inside for none, and nil outside if the harm would change nothing.
  func content(of file: String, _ row: Row, in scene: Scene, sound: [UInt8]) -> [UInt8]?? {
    func flipping(_ position: Int) -> [UInt8]?? {
      guard sound.indices.contains(position) else { return nil }
      var bytes = sound
      bytes[position] ^= 4
      return bytes
    }
    switch self {
    case .removed: return .some(nil)
    case .unreadable: return sound
    case .emptied: return sound.isEmpty ? nil : .some([])
    case .cut: return sound.isEmpty ? nil : .some(Array(sound.prefix(Self.middle(of: sound))))
    case .flippedInHeader: return flipping(10)
    case .flippedInCheckpoint: return file.hasSuffix(".store") ? flipping(Self.storeHeaderBytes + 10) : nil
    case .flipped: return flipping(Self.middle(of: sound))
    case .older:
      // A file that never changes gets the contents of its predecessor.
      let own = scene.history.compactMap { $0[file] }.filter { $0 != sound }
      let predecessors = scene.history.flatMap { $0.filter { row.matches($0.key) && $0.key < file }.sorted { $0.key < $1.key } }
      return (own.first ?? predecessors.last?.value).flatMap { $0 == sound ? nil : .some($0) }
    }
  }

  /// A position in the value of the middle record, so that it is clear which records are hit; or else in the bytes in use.
  private static func middle(of bytes: [UInt8]) -> Int {
    let values = bytes.ranges(of: Array("<record ".utf8))
    guard !values.isEmpty else { return (bytes.lastIndex { $0 != 0 } ?? bytes.count) / 2 }
    return values[values.count / 2].upperBound
  }
}
