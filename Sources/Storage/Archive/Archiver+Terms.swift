import CommitLog
import LogFormat
import PlantedFaults
import ReplicatedState
import Synchronization

/// Markers in `terms/` say whose terms a folder has. With ``TermOrigins`` they prove a history whose entries the log has removed.
extension Archiver {
  private static let directory = "terms/"

  /// Call it before a piece is uploaded that ends in this term.
  func mark(_ term: Term, in folder: ArchiveFolder) async throws {
    guard state.withLock({ $0.index.folder != folder || $0.markers[term] == nil }),
      let origin = try await threads.run({ [log] in log.derivedState.termOrigins[term] })
    else { return }
    let key = Self.prefix(of: term, in: folder) + "\(origin.microseconds)"
    try await store.put(key, ArchiveObject.encoded(key) { _ in })
    update(folder) { $0.markers[term] = key }
  }

  /// Whether the log has had this entry of the folder, and no other log has written a term of that number there.
  func isMarkedAsOwn(_ entry: EntryID, in folder: ArchiveFolder) async throws -> Bool {
    let origin = try await threads.run { [log] in
      let state = log.derivedState
      return state.terms.term(at: entry.index) == entry.term ? state.termOrigins[entry.term] : nil
    }
    guard let origin, !PlantedTierFault.historyProvenByEntriesOnly.isPlanted else { return false }
    let prefix = Self.prefix(of: entry.term, in: folder)
    return try await Array(store.list(prefix).keys) == [prefix + "\(origin.microseconds)"]
  }

  /// The keys of the markers of the terms before this one.
  static func markers(before term: Term, in folder: ArchiveFolder, listing: [String: UInt64]) -> [String] {
    let range = folder.key(directory)..<prefix(of: term, in: folder)
    return listing.keys.filter(range.contains).sorted()
  }

  private static func prefix(of term: Term, in folder: ArchiveFolder) -> String {
    folder.key(directory + ArchiveIndex.padded(["\(term)"]) + "-")
  }
}
