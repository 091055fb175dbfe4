/// A run in which a promise was broken.
package struct SimulationFailure: Error, Sendable, CustomStringConvertible {
  package let seed: UInt64
  /// When it was noticed.
  package let place: String
  package let what: String
  /// The run's transcript, if it keeps one.
  package let transcript: [String]

  package init(seed: UInt64, place: String, what: String, transcript: [String]) {
    self.seed = seed
    self.place = place
    self.what = what
    self.transcript = transcript
  }

  package var description: String { "seed \(seed), \(place): \(what)" }
}
