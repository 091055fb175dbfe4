import FoundationEssentials

/// The contents of a directory that was given for a log. A directory without one of our logs is not always empty.
enum DirectoryContents: Equatable {
  /// A log of ours, whole or begun, or nothing.
  case usable
  /// A log may begin here, beside files that are not its own.
  case foreignFiles([String])
  /// The records of proglog, whose server has the same API and another format: begun anew, the log would seem to have lost them.
  case proglog

  /// The file that marks an initialized log. If it exists, the log checks the other files itself.
  private static let metadata = "meta"
  private static let own: Set = ["vote", "lock", "cut", "reset", "gossip-peers"]

  /// - Parameters:
  ///   - names: in the directory.
  ///   - logNames: in its subdirectory `log`, where proglog has its segments.
  init(names: [String], logNames: [String]) {
    if names.contains(Self.metadata) {
      self = .usable
    } else if (names + logNames).contains(where: Self.isProglogStore) {
      self = .proglog
    } else {
      let foreign = names.filter { !Self.isOrdinary($0) }.sorted()
      self = foreign.isEmpty ? .usable : .foreignFiles(foreign)
    }
  }

  /// Classifies the directory at a path. A missing or unreadable directory is left for the log to detect.
  static func inspect(_ path: String) -> DirectoryContents {
    func names(_ path: String) -> [String] { (try? FileManager.default.contentsOfDirectory(atPath: path)) ?? [] }
    return DirectoryContents(names: names(path), logNames: names(path + "/log"))
  }

  /// `16.store`: a base offset as it is written; ours have twenty digits.
  private static func isProglogStore(_ name: String) -> Bool {
    guard name.hasSuffix(".store"), let base = UInt64(name.dropLast(6)) else { return false }
    return "\(base).store" == name && !isSegment(name)
  }

  private static func isSegment(_ name: String) -> Bool {
    let parts = name.split(separator: ".", omittingEmptySubsequences: false)
    return parts.count == 2 && parts[0].utf8.count == 20 && UInt64(parts[0]) != nil
      && ["store", "index"].contains(parts[1])
  }

  /// Whether the file belongs to a partly initialized log, or is one that a file system or a person leaves anywhere.
  private static func isOrdinary(_ name: String) -> Bool {
    name.hasPrefix(".") || name == "lost+found" || own.contains(name) || name.hasSuffix(".new") || isSegment(name)
  }
}

/// A directory that holds somebody's records, which a new log would hide.
struct ForeignDirectory: Error, Equatable, CustomStringConvertible {
  var path: String

  var description: String {
    "\(path) holds the records of a proglog server, whose files logd cannot read; nothing was changed. Use an empty "
      + "directory (--\(SettingKey.dataDirectory.rawValue)), and copy the records with 'logctl import \(path)' "
      + "once the node is serving"
  }
}
