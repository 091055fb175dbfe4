/// A part of a regular expression.
indirect enum PatternTerm: Sendable {
  case literal(Unicode.Scalar)
  /// One character of a class.
  case member(RE2Program)
  case start
  case end
  case wordBoundary(isExpected: Bool)
  /// The number is distinct within its expression.
  case lookAround(PatternTerm, number: Int, isAhead: Bool, isExpected: Bool)
  case sequence([PatternTerm])
  case choice([PatternTerm])
  case repetition(PatternTerm, ClosedRange<Int>)
}
