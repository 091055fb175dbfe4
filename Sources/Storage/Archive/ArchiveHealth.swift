/// Whether the backup is current, and why not. A value without a clock: times count from when this node began to lead.
///
/// It goes by what has been finished and not by what has failed, so a store that is slow or hangs shows as soon as one that refuses.
package struct ArchiveHealth: Sendable {
  package enum Work: Comparable, Sendable { case listing, entries, bases, checks, collection, tiering }

  package struct Problem: Equatable, Sendable {
    package enum Kind: Sendable { case failing, behind, incomplete, found }

    package var kind: Kind
    /// The same for as long as the problem lasts, so that whatever copies it into a status settles.
    package var text: String
  }

  /// A finding is repaired in seconds. It stays this long, for an alert to fire and for somebody to read it.
  package static let findingLifetime = Duration.seconds(3600)
  /// Beside one interval of waiting and one of uploading: for polling and a few retries.
  private static let slack = Duration.seconds(5)

  private let maximumLag: Duration
  private var failures: [Work: String] = [:]
  private var currentAt = Duration.zero
  private var wholeAt = Duration.zero
  private var finding: (text: String, time: Duration)?

  package init(interval: Duration) { maximumLag = interval * 2 + Self.slack }

  /// - Parameter failure: nil: the work has succeeded.
  package mutating func finished(_ work: Work, failure: String?) { failures[work] = failure }

  /// The archive has all that was acknowledged before `time`.
  package mutating func caughtUp(with time: Duration) { currentAt = time }

  /// A restore would get as far as the newest piece.
  package mutating func foundWhole(at time: Duration) { wholeAt = time }

  package mutating func found(_ new: ArchiveFinding, at time: Duration) { finding = (new.description, time) }

  package func problem(at time: Duration) -> Problem? {
    let recent = finding.flatMap { time - $0.time < Self.findingLifetime ? $0.text : nil }
    func problem(_ kind: Problem.Kind, _ text: String) -> Problem {
      Problem(kind: kind, text: text + (recent.map { "; within the last hour: \($0)" } ?? ""))
    }
    if let failure = failures.min(by: { $0.key < $1.key }) { return problem(.failing, failure.value) }
    if time - currentAt > maximumLag {
      return problem(
        .behind,
        "uploads are more than \(maximumLag.components.seconds) seconds behind: the store is slow or does not answer, or a "
          + "large log is being uploaded. Check the store and the network")
    }
    if time - wholeAt > maximumLag {
      return problem(.incomplete, "the newest records cannot be restored until a base and its files are uploaded")
    }
    return recent.map { Problem(kind: .found, text: "within the last hour: \($0)") }
  }
}
