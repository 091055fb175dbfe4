import FuzzSupport
import LogFormat
import NIOCore
import ReplicatedState

@testable import Archive
@testable import S3

let archiveTargets: [FuzzTarget] = [.archiveListing, .archiveBase, .s3XML]

extension FuzzTarget {
  /// The names in a cluster's folder, four bytes for each: base or piece, its first entry, its end, and its time.
  static let archiveListing = FuzzTarget(
    "archive-listing", maximumBytes: 48, seeds: { [[0, 1, 3, 10, 1, 1, 5, 20, 1, 5, 5, 30]] },
    run: { bytes in
      var (input, listing) = (FuzzInput(bytes), [String: UInt64]())
      while !input.isEmpty {
        let isBase = input.byte().isMultiple(of: 2)
        let (first, end, time) = (digits(input.byte()), digits(input.byte()), digits(input.byte()))
        listing[isBase ? "c/bases/\(first)-\(end)-\(first)-\(time)" : "c/entries/\(first)-\(end)-\(time)"] = .max
      }
      let index = ArchiveIndex(cluster: "c", listing: listing)
      for time in index.periods.flatMap({ [$0.lowerBound, $0.upperBound] }) {
        // docs/reference/guarantees.md lets a restore refuse a time once a clock was set back.
        if TimeCut(at: time, in: index.pieces, bases: index.bases)?.note != nil, (try? index.backup(at: time)) == nil {
          continue
        }
        let backup = try index.backup(at: time)
        var end = backup.base.entries.lowerBound
        for piece in backup.pieces where !piece.entries.isEmpty {
          try require(piece.entries.lowerBound <= end, "the backup at \(time) lacks entry \(end)")
          end = max(end, piece.entries.upperBound)
        }
        try require(end >= backup.base.entries.upperBound, "the backup at \(time) ends before its base")
        var collected = index
        collected.remove(Set(index.garbage(before: time, oldestFiles: [])))
        try require(!collected.periods.isEmpty, "retention from \(time) on leaves nothing to restore")
      }
      return !index.periods.isEmpty
    })

  /// A number as a name has it. The highest bytes stand for the limits of its types.
  private static func digits(_ byte: UInt8) -> String {
    let text = byte == 255 ? "\(UInt64.max)" : byte == 254 ? "\(Int64.max)" : "\(byte)"
    return String(repeating: "0", count: 20 - text.count) + text
  }

  /// The body of a base.
  static let archiveBase = FuzzTarget(
    "archive-base", maximumBytes: 512,
    seeds: {
      var buffer = ByteBuffer()
      let start = LogEnd(nextIndex: LogIndex(1), nextOffset: Offset(0), lastTerm: Term(0))
      BaseContents(start: start, files: [], state: DerivedState()).encode(into: &buffer)
      return [Array(buffer: buffer)]
    },
    run: { input in
      guard let base = try? BaseContents(decoding: ByteBuffer(bytes: input)) else { return false }
      var again = ByteBuffer()
      base.encode(into: &again)
      try require(try BaseContents(decoding: again) == base, "a base does not decode to itself")
      return true
    })

  /// An answer of S3, and a text that such an answer has escaped.
  static let s3XML = FuzzTarget(
    "s3-xml", maximumBytes: 256, seeds: { [Array("<Contents><Key>a&amp;&#x62;&#99;</Key></Contents>".utf8)] },
    dictionary: ["<Contents>", "</Contents>", "<Key>", "</Key>", "&amp;", "&#x"],
    run: { input in
      let text = String(decoding: input, as: UTF8.self)
      let escaped = text.unicodeScalars.map { $0 == "&" ? "&amp;" : $0 == "<" ? "&#60;" : String($0) }.joined()
      try require(XMLText(ByteBuffer(string: "<Key>\(escaped)</Key>"))["Key"] == text, "an escaped text has changed")
      let page = XMLText(ByteBuffer(bytes: input))
      try require(
        page.contains("</Key>") == (input.firstRange(of: Array("</Key>".utf8)) != nil), "two searches disagree")
      try require(page.root == nil || page.contains("<"), "a text without markup has a root")
      return page.all("Contents").count { $0["Key"] != nil } > 0
    })
}
