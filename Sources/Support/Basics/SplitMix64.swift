/// Steele, Lea and Flood, "Fast splittable pseudorandom number generators", 2014: small, and the same everywhere.
package struct SplitMix64: RandomNumberGenerator, Sendable {
  package static let increment: UInt64 = 0x9E37_79B9_7F4A_7C15

  private var state: UInt64

  package init(seed: UInt64) {
    state = seed
  }

  package mutating func next() -> UInt64 {
    state &+= Self.increment
    return Self.mixed(state)
  }

  /// The generator's output for a state.
  package static func mixed(_ state: UInt64) -> UInt64 {
    var value = state
    value = (value ^ (value >> 30)) &* 0xBF58_476D_1CE4_E5B9
    value = (value ^ (value >> 27)) &* 0x94D0_49BB_1331_11EB
    return value ^ (value >> 31)
  }

  /// 0 when the bound is 0.
  package mutating func below(_ bound: Int) -> Int {
    Int(next().multipliedFullWidth(by: UInt64(max(bound, 0))).high)
  }

  /// At least 0, below 1.
  package mutating func fraction() -> Double { Double(next() >> 11) * 0x1p-53 }

  /// Less than the bound, so that nodes do not do periodic work all at once.
  package mutating func part(of duration: Duration) -> Duration {
    .nanoseconds(Int64(fraction() * Double(max(Int64(duration / .nanoseconds(1)), 0))))
  }
}
