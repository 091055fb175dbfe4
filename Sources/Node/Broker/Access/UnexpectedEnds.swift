package import LogFormat

/// Why a conditional append was refused. Nothing of it is in the log.
package struct UnexpectedEnds: Sendable, CustomStringConvertible {
  /// A condition of the request, and what the leader found.
  package struct End: Hashable, Sendable {
    package var topic: String
    package var partition: Int
    package var expected: Offset
    package var actual: Offset
  }

  /// gRPC has the text twice in its trailers, of which clients accept 8 KiB.
  private static let endsInText = 2

  /// All conditions in the order of the request, also those that hold.
  package var ends: [End]

  package var description: String {
    let unmet = ends.filter { $0.actual != $0.expected }
    var parts = unmet.prefix(Self.endsInText).map {
      "partition \($0.partition) of topic \"\($0.topic)\" ends at \($0.actual), not at \($0.expected)"
    }
    if unmet.count > parts.count { parts.append("and \(unmet.count - parts.count) more") }
    return "nothing was appended: \(parts.joined(separator: "; "))"
  }
}
