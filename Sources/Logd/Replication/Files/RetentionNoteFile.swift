import Basics
import CommitLog
import Logging
import Synchronization

/// The ``RetentionNote`` on this node's disk. Its methods block on the disk.
final class RetentionNoteFile: Sendable {
  /// What the node starts with.
  let initial: RetentionNote
  private let path: String
  private let stored: Mutex<RetentionNote>

  init(in directory: String, logger: Logger) {
    let path = "\(directory)/\(RetentionNote.fileName)"
    let found =
      SmallFile.exists(path) ? (try? SmallFile.read(path)).flatMap(RetentionNote.init(decoding:)) : RetentionNote()
    if found == nil {
      logger.warning(
        "cannot read whether retention is on hold, so it is for a day, unless another member has stored a hold or its end",
        metadata: ["file": "\(path)"])
    }
    (self.path, initial) = (path, RetentionNote(startingWith: found, now: .now))
    stored = Mutex(found ?? RetentionNote())
  }

  /// Makes the newer parts of `note` durable.
  func store(_ note: RetentionNote) throws {
    try stored.withLock { stored in
      var merged = stored
      merged.merge(note)
      guard merged != stored else { return }
      do { try SmallFile.replace(path, with: merged.encoded) } catch {
        // A hold must be able to end on a full disk.
        guard merged.hold?.wasEnded == true, stored.hold?.wasEnded == false else { throw error }
        try SmallFile.remove(path)
      }
      stored = merged
    }
  }
}
