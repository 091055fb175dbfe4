import TestSupport

/// Draws from a seed, made of few instructions: a run draws some ten thousand times.
package struct Dice: Sendable {
  private var generator: SeededGenerator

  package init(seed: UInt64) {
    generator = SeededGenerator(seed: seed)
  }

  /// Makes one of a seed's independent streams. A feature that has its own stream can be added, or get another share,
  /// without changing what else the seed draws.
  package init(seed: UInt64, stream: String) {
    self.init(seed: seed)
    for byte in stream.utf8 { generator = SeededGenerator(seed: generator.next() ^ UInt64(byte)) }
  }

  /// Draws whether the seed has a feature, from the stream of that name.
  package static func draws(_ feature: String, percent: Int, seed: UInt64) -> Bool {
    var dice = Dice(seed: seed, stream: feature)
    return dice.below(100) < percent
  }

  package mutating func next() -> UInt64 { generator.next() }

  /// 0 when the bound is 0.
  package mutating func below(_ bound: UInt64) -> UInt64 { next().multipliedFullWidth(by: bound).high }
  package mutating func below(_ bound: Int) -> Int { Int(below(UInt64(max(bound, 0)))) }
  package mutating func within(_ range: ClosedRange<UInt64>) -> UInt64 {
    range.lowerBound + below(range.upperBound - range.lowerBound + 1)
  }
  package mutating func within(_ range: ClosedRange<Int>) -> Int { range.lowerBound + below(range.count) }
  package mutating func chance(perMille: Int) -> Bool { below(1000) < perMille }
  package mutating func pick<Element>(_ elements: [Element]) -> Element? {
    elements.isEmpty ? nil : elements[below(elements.count)]
  }
}
