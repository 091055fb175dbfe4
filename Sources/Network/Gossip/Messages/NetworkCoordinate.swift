import Basics
import Glibc

/// Where a node stands in a space in which distances are round trips (Dabek, Cox, Kaashoek and Morris, "Vivaldi",
/// 2004). All Serf agents share this space, so `serf rtt` has an estimate even for two that never exchanged a message.
package struct NetworkCoordinate: Hashable, Sendable {
  /// Seconds.
  package var position: SIMD8<Double> = .zero
  /// The node's estimate of the error, from 0 to 1.5. No unit.
  package var error = maximumError
  /// The round-trip time between the node and the network's core, in seconds. It applies in every direction.
  package var height = minimumHeight
  /// By how much recent estimates were wrong for this node, halved, in seconds (Lee et al., "On suitability of Euclidean
  /// embedding for host-based network coordinate systems", 2010).
  package var adjustment = 0.0

  static let maximumError = 1.5
  static let minimumHeight = 10e-6

  package init() {}

  /// The round trip without the adjustments, in seconds.
  func distance(to other: Self) -> Double { (position - other.position).length + height + other.height }

  /// Whether it can be reckoned with.
  var isPlace: Bool {
    position.length.isFinite && adjustment.isFinite && error.isFinite && error >= 0 && height.isFinite && height >= 0
  }
}

/// Moves a node's own coordinate by each round trip that it measures. The constants are Serf's.
struct CoordinateEstimator: Hashable, Sendable {
  private(set) var coordinate = NetworkCoordinate()
  /// By how much the newest estimates were too low, in seconds.
  private var residuals: [Double] = Array(repeating: 0, count: Self.window)
  private var nextResidual = 0

  private static let window = 20
  /// c_c and c_e of the paper.
  private static let step = 0.25
  private static let errorStep = 0.25
  /// At so many seconds from the origin a node is pulled back by one: else all of them drift away together.
  private static let gravityRadius = 150.0
  /// Nearer than this, in seconds, is the same place.
  private static let nothing = 1e-6

  /// - Parameter roundTrip: in seconds, to the node that told the coordinate.
  mutating func observe(_ other: NetworkCoordinate, roundTrip: Double, random: inout SplitMix64) {
    guard other.isPlace, roundTrip >= 0 else { return }
    attract(other, roundTrip: max(roundTrip, Self.nothing), random: &random)
    residuals[nextResidual] = roundTrip - coordinate.distance(to: other)
    nextResidual = (nextResidual + 1) % Self.window
    coordinate.adjustment = residuals.reduce(0, +) / Double(2 * Self.window)
    let origin = NetworkCoordinate()
    let pull = pow(coordinate.distance(to: origin) / Self.gravityRadius, 2)
    move(away: -pull, from: origin, random: &random)
    // Whoever is told the coordinates of a liar begins anew.
    if !coordinate.isPlace { self = Self() }
  }

  /// Like a spring between the two: who is sure of its place pulls more.
  private mutating func attract(_ other: NetworkCoordinate, roundTrip: Double, random: inout SplitMix64) {
    let distance = coordinate.distance(to: other)
    let weight = coordinate.error / max(coordinate.error + other.error, Self.nothing)
    let share = Self.errorStep * weight
    let wrong = abs(distance - roundTrip) / roundTrip
    coordinate.error = min(wrong * share + coordinate.error * (1 - share), NetworkCoordinate.maximumError)
    move(away: Self.step * weight * (roundTrip - distance), from: other, random: &random)
  }

  private mutating func move(away force: Double, from other: NetworkCoordinate, random: inout SplitMix64) {
    let way = coordinate.position - other.position
    let length = way.length
    guard length > Self.nothing else {
      // Two at one place part in any direction.
      var direction = SIMD8<Double>.zero
      for index in direction.indices { direction[index] = random.fraction() - 0.5 }
      coordinate.position += direction * (force / max(direction.length, Self.nothing))
      return
    }
    coordinate.position += way * (force / length)
    let height = coordinate.height + (coordinate.height + other.height) * force / length
    coordinate.height = max(height, NetworkCoordinate.minimumHeight)
  }
}

/// The median of the newest round trips to a member: one packet that waited somewhere says nothing of the way.
struct RoundTrips: Hashable, Sendable {
  private var newest: [Double] = []

  private static let count = 3

  /// - Returns: the median, in seconds, with this one.
  mutating func add(_ seconds: Double) -> Double {
    newest.append(seconds)
    if newest.count > Self.count { newest.removeFirst() }
    return newest.sorted()[newest.count / 2]
  }
}

extension SIMD8<Double> {
  fileprivate var length: Double { (self * self).sum().squareRoot() }
}
