import SimulatorCore

/// A change to the victim's directory, and the way back.
struct Harm {
  let name: String
  /// The new contents of files; nil removes one.
  private var contents: [String: [UInt8]?] = [:]
  private var unreadableFile: String?
  /// Whether the files that say where the log ends are all from one earlier moment.
  private(set) var isConsistentOlderCopy = false
  /// The number of records that are written after the first start.
  private(set) var writes = 1

  var isUnreadable: Bool { unreadableFile != nil }

  func apply(to directory: inout DataDirectory) throws {
    for (file, content) in contents.sorted(by: { $0.key < $1.key }) { try directory.set(file, to: content) }
    if let unreadableFile { directory.change { $0.forbid(DataDirectory.path(of: unreadableFile)) } }
  }

  func undo(in directory: inout DataDirectory, of scene: Scene) throws {
    let original = scene.site.directories[scene.members.victim]
    // Files that were written after an older copy belong to another history.
    guard !isConsistentOlderCopy else { return directory = original }
    directory.change { $0.permitAll() }
    let files = original.files
    for file in contents.keys.sorted() { try directory.set(file, to: files[file]) }
  }

  /// Returns every column for every row of the scene, and then the harms that hit several files.
  static func all(in scene: Scene) -> [Harm] {
    let files = scene.site.directories[scene.members.victim].files
    var harms = [Harm(name: "no harm")]
    for row in Row.all where row.isHarmed(in: scene) {
      for (label, file) in row.choose(among: files.keys) {
        harms += Column.allCases.compactMap { column in
          column.content(of: file, row, in: scene, sound: files[file] ?? []).map {
            Harm(name: "\(label) \(column.rawValue)", contents: [file: $0])
          }
        }
        harms.append(Harm(name: "\(label) unreadable for a while", unreadableFile: file))
      }
    }
    guard [.log, .topics].contains(scene.contents) else { return harms }
    let stores = files.keys.filter { $0.hasSuffix(".store") }.sorted()
    harms.append(Harm(name: "two oldest stores removed", contents: taking(stores.prefix(2), from: [:])))
    let older = scene.coldCopy.files
    let parts = [
      ("directory", taking(Set(files.keys).union(older.keys), from: older)),
      ("last store and end", taking(stores.suffix(1) + ["end"], from: older)),
    ]
    for (part, contents) in parts {
      // The new entries end before the forgotten ones, with them, or after them.
      for writes in [1, Scene.recordsSinceCopy, 3 * Scene.recordsSinceCopy] {
        let name = "\(part) replaced by an older copy, then \(writes) written"
        harms.append(Harm(name: name, contents: contents, isConsistentOlderCopy: true, writes: writes))
      }
    }
    return harms
  }

  private static func taking(_ names: some Sequence<String>, from files: [String: [UInt8]]) -> [String: [UInt8]?] {
    Dictionary(uniqueKeysWithValues: names.map { ($0, files[$0]) })
  }
}

/// A way to change one file.
private enum Column: String, CaseIterable {
  case removed
  case emptied
  case cut
  case flippedInHeader = "bit flipped in the header"
  case flippedInCheckpoint = "bit flipped in the checkpoint"
  case flipped = "bit flipped in the middle"
  case flippedInTrailer = "bit flipped in the trailer"
  case older = "replaced by an older copy"

  /// The layout of a store's header; see docs/internals/formats.md.
  private static let storeHeaderBytes = 80
  /// A flip this far into a structure is behind its magic and its checksum.
  private static let depth = 10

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
    case .emptied: return sound.isEmpty ? nil : .some([])
    case .cut: return sound.isEmpty ? nil : .some(Array(sound.prefix(Self.middle(of: sound))))
    case .flippedInHeader: return flipping(Self.depth)
    case .flippedInCheckpoint: return file.hasSuffix(".store") ? flipping(Self.storeHeaderBytes + Self.depth) : nil
    case .flipped: return flipping(Self.middle(of: sound))
    case .flippedInTrailer: return file.hasSuffix(".merged") ? flipping(sound.count - Self.depth) : nil
    case .older:
      // A file that never changes gets the contents of its predecessor.
      let own = scene.history.compactMap { $0[file] }.filter { $0 != sound }
      let predecessors = scene.history.flatMap { files in
        files.filter { row.matches($0.key) && $0.key < file }.sorted { $0.key < $1.key }
      }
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
