/// Steps that were refused a short while ago. The same is not asked again at once, so that all others go on meanwhile; what would be
/// asked for now may be another thing, which is tried.
struct Refusals: Sendable {
  private struct Entry {
    var words: String
    var attempts: Int
    /// In seconds since 1970.
    var due: Int64
  }

  /// After the first refusal, in seconds; each further one doubles it.
  private static let firstPause: Int64 = 2
  private static let longestPause: Int64 = 60
  /// The time after which a refused action that is no longer wanted is forgotten, in seconds.
  private static let lifetime: Int64 = 600

  private var entries: [Step.Action: Entry] = [:]

  /// The actions that must not be retried yet at `time`, each with the reason for its refusal.
  func standing(at time: Int64) -> [Step.Action: String] { entries.filter { $0.value.due > time }.mapValues(\.words) }

  mutating func expire(at time: Int64) { entries = entries.filter { time - $0.value.due < Self.lifetime } }

  mutating func refused(_ action: Step.Action, _ words: String, at time: Int64) {
    let attempts = (entries[action]?.attempts ?? 0) + 1
    let pause = min(Self.longestPause, Self.firstPause << min(attempts - 1, 8))
    entries[action] = Entry(words: words, attempts: attempts, due: time + pause)
  }

  mutating func succeeded(_ action: Step.Action) { entries[action] = nil }

  /// How long until the first may be tried again; nil: there is none.
  func pause(at time: Int64) -> Duration? {
    entries.values.map(\.due).filter { $0 > time }.min().map { .seconds($0 - time) }
  }
}
