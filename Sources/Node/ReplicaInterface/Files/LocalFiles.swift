package import CommitLog
package import LogFormat
package import NIOCore

/// This node's files, as it serves them to members and administrators: the other end of ``MemberFiles``.
///
/// Call everything on the environment's event loop. Futures fail with ``LocalFilesError`` or `LogError`, among others.
package protocol LocalFiles: Sendable {
  func report(withNames: Bool) -> EventLoopFuture<MemberReport>

  /// At most 1 MiB of a ``MemberFile``; nothing at its end.
  func readFile(named name: String, at position: UInt64) -> EventLoopFuture<ByteBuffer>

  /// Only what is committed.
  func read(_ request: LogPart.Request) -> EventLoopFuture<LogPart>

  /// Reads every byte of a merged file or of its object, and says what is wrong with it; nil: nothing, or a merge has replaced it.
  func verifyFile(named name: String) -> EventLoopFuture<String?>

  /// The checksum of as many of these entries as take a moment to read, and the index after the last of them.
  func verifyEntries(from first: LogIndex, before end: LogIndex) -> EventLoopFuture<(end: LogIndex, checksum: UInt32)>

  /// Stores the parts of the leader's note that are newer than this node's.
  func exchange(_ note: RetentionNote, of cluster: String) -> EventLoopFuture<NoteReceipt>
}

package enum LocalFilesError: Error, CustomStringConvertible {
  case noSuchFile
  case wrongCluster

  package var description: String {
    switch self {
    case .noSuchFile: "this node has no such merged file; a merge may have replaced it"
    case .wrongCluster: "this node is not in the cluster that the note is from"
    }
  }
}
