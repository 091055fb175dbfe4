/// Mistakes that a schema registry could make, to show that the simulation finds them. Only debug builds can switch one on.
package enum PlantedSchemaFault: String, CaseIterable, Sendable {
  /// schema-registry #858 and #893: an ID comes from a table that lacks the latest registrations.
  case usedID
  /// A version is added although its subject has changed since the comparison.
  case outdatedComparison
  /// A member says "not found" without asking how far the log is.
  case unconfirmedMiss
  /// schema-registry #4277: a version goes although another refers to it.
  case referencesIgnored
  /// redpanda #18561: registering after a deletion makes no version.
  case hiddenVersionMatches
  /// A topic takes the ID of any subject.
  case subjectUnchecked

  #if PLANTED_BUGS
  @TaskLocal package static var planted: PlantedSchemaFault?

  package var isPlanted: Bool { Self.planted == self }
  #else
  @inline(__always) package var isPlanted: Bool { false }
  #endif
}
