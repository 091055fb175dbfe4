import KubernetesClient

extension SpecReader {
  /// In bytes. The longest values are lists of throttled replicas.
  private static let longestSetting = 4096

  /// Reads one of Kafka's settings as a Kafka client would send it. Sizes may be quantities.
  func setting(_ name: String) throws(InvalidSpec) -> String? {
    guard let value = member(name) else { return nil }
    if let number = value.integer { return "\(number)" }
    switch value {
    case .string(let text) where text.utf8.count <= Self.longestSetting:
      return (name.hasSuffix(".bytes") ? Self.byteCount(of: text) : nil).map { "\($0)" } ?? text
    case .number(let number): return "\(number)"
    case .bool(let flag): return "\(flag)"
    default: throw invalid(name, "must be a number, true, false, or a string of at most \(Self.longestSetting) bytes")
    }
  }
}
