/// Mistakes in freeing space, to show that the simulation of retention finds them.
///
/// Only debug builds can switch one on.
package enum PlantedSpaceFault: String, CaseIterable, Sendable {
  /// The rest of a compressed batch is stored uncompressed.
  case remaindersUncompressed
  /// The cluster's limit in bytes removes every run that has a part beyond it.
  case wholeRunsGo
  /// Finished jobs go only from the start of their partition.
  case jobsGoFromStartOnly
  /// Setting `retention.ms=-1` keeps the finished jobs of a topic that follows its queues, as release 0.5.0 does.
  case unlimitedAgeKeepsJobs

  #if PLANTED_BUGS
  @TaskLocal package static var planted: PlantedSpaceFault?

  package var isPlanted: Bool { Self.planted == self }
  #else
  @inline(__always) package var isPlanted: Bool { false }
  #endif
}
