import SwiftProtobuf

/// Numbers that are reserved, or left for extensions.
struct ProtoRanges {
  /// Both ends are included. A descriptor may have them in the wrong order, which a `ClosedRange` would trap on.
  typealias Span = (first: Int, last: Int)

  private let spans: [Span]

  init(_ spans: [Span]) { self.spans = spans.sorted(by: <) }

  var areDisjoint: Bool {
    spans.allSatisfy { $0.first <= $0.last } && zip(spans, spans.dropFirst()).allSatisfy { $0.last < $1.first }
  }

  func contains(_ number: Int32) -> Bool {
    var candidates = spans[...]
    while !candidates.isEmpty {
      let middle = candidates.startIndex + candidates.count / 2
      if number >= spans[middle].first, number <= spans[middle].last { return true }
      candidates = number < spans[middle].first ? candidates[..<middle] : candidates[(middle + 1)...]
    }
    return false
  }
}

extension MessageDescriptor {
  var reservedNumbers: [ProtoRanges.Span] { reservedRange.map { (Int($0.start), Int($0.end) - 1) } }
  var extensionNumbers: [ProtoRanges.Span] { extensionRange.map { (Int($0.start), Int($0.end) - 1) } }
}

extension EnumDescriptor {
  var reservedNumbers: [ProtoRanges.Span] { reservedRange.map { (Int($0.start), Int($0.end)) } }
}
