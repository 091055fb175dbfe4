extension Duration {
  /// Whole nanoseconds of a duration that is not negative. Dividing two durations uses floating point, which is noticeably slower.
  package var nanoseconds: UInt64 { UInt64(attoseconds / 1_000_000_000) }
}
