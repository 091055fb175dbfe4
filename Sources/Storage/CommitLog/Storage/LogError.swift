import Glibc
package import LogFormat
package import ReplicatedState

/// An error from a log. Each description says what, where, and what to do where something can be done.
package enum LogError: Error, Hashable, Sendable {
  case invalidConfiguration(String)
  /// A system call failed.
  case io(operation: String, file: String, errno: Int32)
  /// The disk or the quota is full. The log is as it was before; it may be tried again when there is space.
  case noSpace(file: String)
  /// fsync or fdatasync failed: the kernel may have dropped the pages and marked them clean (the PostgreSQL fsync bug
  /// of 2018), so nothing of this log can be trusted until it is opened anew. End the process.
  case syncFailed(file: String, errno: Int32)
  /// Bytes that had been synced are not what was written. Nothing was changed.
  case damaged(file: String, position: FilePosition, what: String)
  case outOfRange(requested: Offset, start: Offset, end: Offset)
  case indexOutOfRange(requested: LogIndex, start: LogIndex, end: LogIndex)
  /// A batch does not continue the log: index, offset or term.
  case notContiguous(expected: LogEnd, index: LogIndex, baseOffset: Offset, term: Term)
  case batchTooLarge(bytes: Int, limit: Int)
  /// Another process, or another log in this process, has the directory open.
  case locked(directory: String, pid: Int32?)
  case closed
  /// There is no log to look at.
  case notALog(directory: String)
  /// This replica cannot read records that the cluster has.
  case elsewhere(why: String)
  /// The records are in object storage. The read succeeds once the ``ChunkCache`` has these.
  case needsChunks([RemoteChunk])
  /// Object storage is slow or out of reach, or its object is missing or damaged.
  case remoteUnavailable(why: String)

  /// Whether the records exist, and a reader should try again.
  package var isTemporary: Bool {
    switch self {
    case .elsewhere, .needsChunks, .remoteUnavailable: true
    default: false
    }
  }

  /// The file that is missing, or whose bytes are wrong or on a bad sector; nil for any other error. A checked copy
  /// may replace it.
  package var damagedFile: String? {
    switch self {
    case .damaged(let file, _, _): file
    // EBADMSG and EUCLEAN are how ext4 and XFS report that their own checksums fail.
    case .io(_, let file, let number) where [EIO, ENOENT, EBADMSG, EUCLEAN].contains(number): file
    default: nil
    }
  }

  /// Whether the system has refused a call. That says nothing about the file's bytes, and may pass.
  package var isOfSystem: Bool {
    if case .io = self { damagedFile == nil } else { false }
  }

  /// Whether the disk has failed a call. The cause may be a bad sector or a loose cable, so nothing may be given up.
  var isOfDisk: Bool {
    if case .io(_, _, EIO) = self { true } else { false }
  }

  /// The file that is damaged, or that the system does not let this process use now.
  package var unusableFile: String? {
    if case .io(_, let file, _) = self { file } else { damagedFile }
  }

  /// The description without the advice for a log that cannot be opened.
  package var finding: String {
    guard case .damaged(let file, let position, let what) = self else { return description }
    return "\(file) is damaged at byte \(position): \(what)"
  }

  /// Returns nil if `read` meets damage. Any other error may pass, and is no reason to give anything up.
  static func unlessDamaged<Value>(_ read: () throws(LogError) -> Value) throws(LogError) -> Value? {
    do throws(LogError) { return try read() } catch {
      guard error.damagedFile != nil, !error.isOfDisk else { throw error }
      return nil
    }
  }

  package static let notFetchedYet = elsewhere(why: "it does not have all merged files yet")
}

extension LogError: CustomStringConvertible {
  package var description: String {
    switch self {
    case .invalidConfiguration(let what): "invalid log configuration: \(what)"
    case .io("open", let file, ELOOP):
      "\(file) is a symbolic link, which is not followed here: replace it with the file itself"
    case .io(let operation, let file, let number): "\(operation) \(file): \(Self.text(number))"
    case .noSpace(let file): "no space left to write \(file): free some space or inodes, or enlarge the volume"
    case .syncFailed(let file, let number):
      "sync of \(file) failed: \(Self.text(number)); recent writes may be lost, so the process must exit and check the log"
    case .damaged:
      "\(finding); nothing was changed. Replace this member, or, if it is the only voter, run 'logctl log repair' on "
        + "its data directory"
    case .outOfRange(let requested, let start, let end):
      "offset \(requested) is outside of the log, which holds \(start) up to but not including \(end)"
    case .indexOutOfRange(let requested, let start, let end):
      "index \(requested) is outside of the log, which holds \(start) up to but not including \(end)"
    case .notContiguous(let expected, let index, let baseOffset, let term):
      "batch with index \(index), base offset \(baseOffset), term \(term) does not continue the log, which expects index "
        + "\(expected.nextIndex), base offset \(expected.nextOffset), term \(expected.lastTerm) or later"
    case .batchTooLarge(let bytes, let limit):
      "batch of \(bytes) bytes is larger than a segment can hold (\(limit) bytes)"
    case .locked(let directory, let pid):
      "\(directory) is in use by \(pid.map { "process \($0)" } ?? "another process"): stop it or use another directory"
    case .elsewhere(let why): "this node cannot read the records because \(why); ask another member"
    case .needsChunks: "the records are in object storage, and not loaded yet"
    case .remoteUnavailable(let why): "the records are in object storage, and cannot be read now: \(why)"
    case .closed: "the log is closed"
    case .notALog(let directory): "\(directory) is not a log directory: it has no file \(LogMetadata.name)"
    }
  }

  private static func text(_ number: Int32) -> String {
    guard let text = strerror(number) else { return "errno \(number)" }
    return String(cString: text)
  }

  /// The error for a failed call other than a sync.
  static func failed(_ operation: String, _ file: String, errno number: Int32) -> LogError {
    number == ENOSPC || number == EDQUOT
      ? .noSpace(file: file) : .io(operation: operation, file: file, errno: number)
  }
}
