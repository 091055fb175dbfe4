extension Measurement {
  /// Returns the CPU time per record of all three servers together.
  static func processorTime(_ ours: [Turn], peer: String, _ turns: [Turn]) -> Measurement {
    Measurement(
      "  the servers' processor time", ours: ours.processorMicroseconds, peer: peer,
      values: turns.processorMicroseconds, unit: "µs a record")
  }

  static func processorTime(_ ours: [Turn]) -> Measurement {
    Measurement("  the servers' processor time", ours: median(ours.processorMicroseconds), unit: "µs a record")
  }
}
