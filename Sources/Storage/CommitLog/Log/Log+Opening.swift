import LogFormat
package import NIOCore
package import ReplicatedState

extension Log {
  /// The first phase of opening a log, which only reads. It either refuses, or says what ``Log/init(_:)`` will open.
  ///
  /// A caller with reasons of its own to refuse checks them here, and drops the value. It holds the directory's lock,
  /// whose file is the only one that it writes.
  package struct Opening {
    let directory: Directory
    let configuration: Configuration
    let lock: DirectoryLock
    let isReplicated: (DerivedState.Configuration?) -> Bool
    let found: FoundLog
    /// Whether ``found`` rests on changes that were only drafted.
    let isDrafted: Bool
    let merged: MergedFiles

    /// - Parameter isReplicated: whether a cluster with that configuration has other copies of the log. Then damage that
    ///   they can repair does not keep the log from being opened.
    package init(
      directory path: String, configuration: Configuration = Configuration(),
      fileSystem: any FileSystem = DiskFileSystem(),
      isReplicated: @escaping (DerivedState.Configuration?) -> Bool = { _ in false }
    ) throws(LogError) {
      try configuration.validate()
      self.configuration = configuration
      self.isReplicated = isReplicated
      directory = try Directory(path, in: fileSystem)
      lock = try DirectoryLock(directory)
      let draft = FoundLog.draft(over: fileSystem, checksWriteAccess: true)
      found = try FoundLog(in: Directory(existing: path, in: draft), configuration, isReplicated)
      isDrafted = draft.hasChanges
      merged = try MergedFiles(in: directory, cache: configuration.remoteCache)
    }

    package var path: String { directory.path }
    /// The incarnation of a log that is yet to be begun is not final.
    package var metadata: LogMetadata { found.metadata }
    package var vote: ByteBuffer { found.vote }
    package var derivedState: DerivedState { found.replay.derived }
  }
}
