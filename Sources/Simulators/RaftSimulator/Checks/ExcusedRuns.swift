/// How many runs passed only because of a stated limit. Their share is bounded, for an excuse that grew would hide a fault.
package struct ExcusedRuns: CustomStringConvertible {
  private struct Excuse {
    var point: CoveragePoint
    var what: String
    /// The maximum number of excused runs per thousand: well above what docs/internals/simulation.md gives as measured.
    var mostPerMille: Int
  }

  private static let excuses = [
    Excuse(point: .readsExcused, what: "no reads with full disks", mostPerMille: 3),
    Excuse(point: .progressExcusedByFullDisk, what: "no progress with full disks", mostPerMille: 3),
    Excuse(point: .progressExcusedByLostEntries, what: "no leader after lost entries", mostPerMille: 5),
  ]
  /// Runs that are allowed beyond the share, which a short campaign may exceed by chance.
  private static let slack = 5

  private let runs: Int
  private let counts: [(excuse: Excuse, count: Int)]

  package init(of runs: Int, count: (CoveragePoint) -> Int) {
    self.runs = runs
    counts = Self.excuses.map { ($0, count($0.point)) }
  }

  package var isWithinBounds: Bool { counts.allSatisfy { $0.count <= most($0.excuse) } }

  package var description: String {
    let parts = counts.map { "\($0.excuse.what) \($0.count) (at most \(most($0.excuse)))" }
    return "excused of \(runs) runs: \(parts.joined(separator: ", "))"
  }

  private func most(_ excuse: Excuse) -> Int { runs * excuse.mostPerMille / 1000 + Self.slack }
}
