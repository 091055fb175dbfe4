import Certificates
import ConfigFiles
import CoreMetrics
import Logging
import NIOPosix

/// Takes up what a file says now, and tells of it.
struct EditedFileReloader: Sendable {
  let reloadIfChanged: @Sendable (ReloadTrigger) async -> Void

  /// - Parameters:
  ///   - what: its contents, for the log.
  ///   - failures: the counter of files that could not be used.
  ///   - describe: what the log has of new contents.
  init<Contents>(
    _ file: EditedFile<Contents>, _ what: String, failures label: String, readers: NIOThreadPool, logger: Logger,
    describe: @escaping @Sendable (Contents) -> Logger.Metadata
  ) {
    let failures = Counter(label: label)
    reloadIfChanged = { trigger in
      switch try? await readers.runIfActive({ file.reload(isAsked: trigger == .asked) }) {
      case .replaced(let contents):
        logger.notice("\(what) replaced: they apply to new calls", metadata: describe(contents))
      case .failed(let error, let isNew):
        if isNew { failures.increment() }
        logger.error("\(what) could not be read: keeping the current ones", metadata: ["error": "\(error)"])
      case .unchanged where trigger == .asked: logger.info("\(what) unchanged")
      case .unchanged, nil: break
      }
    }
  }
}
