/// Mistakes that other systems have shipped in merging and archiving, to show that the simulation finds them.
///
/// Only debug builds can switch one on.
package enum PlantedMergeFault: String, CaseIterable, Sendable {
  /// BookKeeper #1534.
  case inputsGoBeforeSwitch
  /// Redpanda #26755.
  case oldAndNewFilesLoaded
  /// BookKeeper #4607.
  case unreadableMeansEmpty
  /// NATS #8456.
  case unsyncedReplacement
  /// KAFKA-5413: a difference of offsets overflows 32 bits.
  case narrowDifference
  /// KAFKA-4529.
  case tombstonesGoAtOnce
  /// KAFKA-15351: what one replica lacks is reported as not there.
  case absenceIsAFact
  /// Redpanda #9404.
  case objectNameUsedTwice
  /// AutoMQ #806: what a merge wrote for a topic that was deleted meanwhile stays for ever.
  case deletedTopicStays
  /// TiKV #12011.
  case onlyLeaderCollects
  /// NATS #7556.
  case shortSnapshot
  /// A batch that cannot be read is taken for the end of its partition.
  case damageReadsAsEnd

  #if PLANTED_BUGS
  @TaskLocal package static var planted: PlantedMergeFault?

  package var isPlanted: Bool { Self.planted == self }
  #else
  @inline(__always) package var isPlanted: Bool { false }
  #endif
}
