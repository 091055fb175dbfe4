/// Mistakes in keeping records in object storage, to show that the simulation of whole nodes finds them.
///
/// Only debug builds can switch one on.
package enum PlantedTierFault: String, CaseIterable, Sendable {
  /// A file is evicted once it is uploaded, before the log says so.
  case evictedBeforeCommit
  /// A base names only the files on the leader's disk, so the others look replaced.
  case baseWithoutRemoteFiles
  /// A chunk that cannot be loaded is taken for offsets without records.
  case missingObjectIsAHole
  /// A borrowed object is deleted once it is copied.
  case deletesBorrowedObject
  /// A merge leaves out an input that is not on the disk.
  case mergeSkipsRemoteInput
  /// A folder counts as this log's unless an entry that the log still has contradicts it.
  case folderTakenOnTrust
  /// No segment is merged during a hold.
  case holdStopsTiering
  /// A file is evicted once the directory of its object can be read.
  case evictedUnverified
  /// A folder is left once the log has removed its last entry.
  case historyProvenByEntriesOnly

  #if PLANTED_BUGS
  @TaskLocal package static var planted: PlantedTierFault?

  package var isPlanted: Bool { Self.planted == self }
  #else
  @inline(__always) package var isPlanted: Bool { false }
  #endif
}
