extension MergedFile {
  package var name: String { Store.name(point, suffix: "-\(number)-\(String(checksum, radix: 16))\(Self.suffix)") }

  /// nil for the name of any other file.
  package static func point(inName name: some StringProtocol) -> LogIndex? {
    name.hasSuffix(suffix) ? UInt64(name.prefix { $0 != "-" }).map { LogIndex($0) } : nil
  }
}
