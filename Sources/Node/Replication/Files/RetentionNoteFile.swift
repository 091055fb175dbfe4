import CommitLog
import LogFormat
import Logging
import ReplicatedState
import Synchronization

/// The ``RetentionNote`` on this node's disk. Its methods block on the disk.
final class RetentionNoteFile: Sendable {
  /// The note that the node starts with.
  let initial: RetentionNote
  private let path: String
  private let environment: any FileEnvironment
  private let stored: Mutex<RetentionNote>

  init(in directory: String, _ environment: any FileEnvironment, now: Timestamp, logger: Logger) {
    let path = "\(directory)/\(RetentionNote.fileName)"
    let found: RetentionNote?
    do {
      found =
        if let bytes = try environment.readSmallFile(path) { RetentionNote(decoding: bytes) } else { RetentionNote() }
    } catch { found = nil }
    if found == nil {
      logger.warning(
        "cannot read whether retention is on hold, so it is for a day, unless another member has stored a hold or its end",
        metadata: ["file": "\(path)"])
    }
    (self.path, self.environment, initial) = (path, environment, RetentionNote(startingWith: found, now: now))
    stored = Mutex(found ?? RetentionNote())
  }

  /// Makes the newer parts of `note` durable.
  func store(_ note: RetentionNote) throws {
    try stored.withLock { stored in
      var merged = stored
      merged.merge(note)
      guard merged != stored else { return }
      do { try environment.replaceSmallFile(path, with: merged.encoded) } catch {
        // A hold must be able to end on a full disk.
        guard merged.hold?.wasEnded == true, stored.hold?.wasEnded == false else { throw error }
        try environment.removeSmallFile(path)
      }
      stored = merged
    }
  }
}
