import NodeSimulation

/// Counts the runs in which each pair of features has met.
struct FeaturePairs {
  private static let features = SimulatedFeature.allCases
  private static let byEvidence = Dictionary(uniqueKeysWithValues: features.enumerated().map { ($1.evidence[...], $0) })

  private var runs = Array(repeating: Array(repeating: 0, count: features.count), count: features.count)
  private var inThisRun: [Int] = []

  mutating func beginRun() { inThisRun = [] }

  /// Call it once for each situation of a run.
  mutating func reached(_ situation: Substring) {
    guard let feature = Self.byEvidence[situation] else { return }
    for other in inThisRun { runs[min(feature, other)][max(feature, other)] += 1 }
    inThisRun.append(feature)
  }

  var report: String {
    let pairs = Self.features.indices.flatMap { first in
      (first + 1..<Self.features.count).map { second in
        (name: "\(Self.features[first].rawValue) and \(Self.features[second].rawValue)", runs: runs[first][second])
      }
    }
    let never = pairs.filter { $0.runs == 0 }
    guard never.isEmpty, let rarest = pairs.min(by: { $0.runs < $1.runs }) else {
      return "\(never.count) of \(pairs.count) pairs of features never met:" + never.map { "\n  \($0.name)" }.joined()
    }
    return "all \(pairs.count) pairs of features have met, \(rarest.name) most rarely: in \(rarest.runs) seeds"
  }
}
