/// The rule by which teams share a bounded resource: each may use four fifths of what the others leave.
///
/// So shares need no setting, a team that is alone gets most of the resource, and the team that has the most is refused first.
package enum TeamShare {
  /// A team that has used up its share holds this many times as much as is still free.
  private static let heldPerFree = 4

  /// Returns the most that a team may hold.
  ///
  /// - Parameter available: the capacity, less what the other teams hold.
  package static func limit(of available: Int) -> Int { available / (heldPerFree + 1) * heldPerFree }

  /// Returns whether a team is still below its share. Unlike ``limit(of:)``, it does not round down.
  ///
  /// - Parameter free: the capacity, less what all teams hold.
  package static func allowsMore(held: Int, free: Int) -> Bool { held < heldPerFree * free }
}
