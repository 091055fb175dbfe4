package import LogFormat
import ReplicatedState

extension MergedFile {
  /// Behind a file's name, this asks a member about the file's object instead of its own copy.
  package static let objectSuffix = ".object"

  package var name: String { Store.name(point, suffix: "-\(number)-\(String(checksum, radix: 16))\(Self.suffix)") }

  /// nil for the name of any other file.
  package static func point(inName name: some StringProtocol) -> LogIndex? {
    name.hasSuffix(suffix) ? UInt64(name.prefix { $0 != "-" }).map { LogIndex($0) } : nil
  }
}

extension Manifest {
  /// Whether this is the name of a merged file that no later manifest can add.
  func hasPassed(fileNamed name: String) -> Bool {
    MergedFile.point(inName: name).map { $0 <= revision && $0 != pending?.index } ?? false
  }
}

extension [MergedFile] {
  /// Those with one of these names. Few of many files are on a disk, so only likely ones get their names spelled.
  func named(in names: [String]) -> [MergedFile] {
    let (points, names) = (Set(names.compactMap { MergedFile.point(inName: $0) }), Set(names))
    return filter { points.contains($0.point) && names.contains($0.name) }
  }
}
