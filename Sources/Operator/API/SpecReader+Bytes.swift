import KubernetesClient

extension SpecReader {
  /// A number of bytes, or a size as Kubernetes (`10Mi`, `1.5G`) or logd (`10MiB`, `500 KB`) writes it.
  func byteCount(_ name: String, in range: ClosedRange<Int64>) throws(InvalidSpec) -> Int64? {
    guard let member = member(name) else { return nil }
    guard let bytes = member.integer ?? member.string.flatMap(Self.byteCount(of:)), range.contains(bytes) else {
      throw invalid(
        name,
        "must be \(range.lowerBound) to \(range.upperBound) bytes, as a number or a size such as 10Mi or 10MiB, but is "
          + Self.shown(member))
    }
    return bytes
  }

  /// A fraction of a byte is dropped. The CRD has the same pattern. `m` is refused: it is a thousandth to Kubernetes, and
  /// a megabyte to most people.
  static func byteCount(of text: String) -> Int64? {
    guard let match = text.wholeMatch(of: /([0-9]{1,16})(?:\.([0-9]{1,3}))? ?(?:([kKMGTP])(i)?)?B?/) else { return nil }
    let (_, whole, fraction, prefix, binary) = match.output
    let digits = fraction ?? ""
    guard var bytes = Int128(String(whole) + digits) else { return nil }
    let power = ["K", "M", "G", "T", "P"].firstIndex(of: prefix?.uppercased() ?? "").map { $0 + 1 } ?? 0
    for _ in 0..<power { bytes *= binary == nil ? 1000 : 1024 }
    for _ in digits { bytes /= 10 }
    return Int64(exactly: bytes)
  }
}
