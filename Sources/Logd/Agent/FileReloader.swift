import Certificates
import CoreMetrics
import Logging
import NIOPosix
import ServiceLifecycle

/// Looks at the files that may change while the node runs, one look at a time.
struct FileReloader: Service {
  /// nil: the node speaks plaintext.
  let security: NodeSecurity?
  let files: [EditedFileReloader]
  let requests: ReloadRequests
  /// Threads that may wait for the disk.
  let readers: NIOThreadPool
  let logger: Logger

  func run() async throws {
    await withGracefulShutdownHandler {
      await withTaskGroup { tasks in
        tasks.addTask { await lookNowAndThen() }
        await lookWhenAsked()
        tasks.cancelAll()
      }
    } onGracefulShutdown: {
      requests.finish()
    }
  }

  private func lookNowAndThen() async {
    while (try? await Task.sleep(for: ReloadableTLS.defaultInterval)) != nil { requests.request(.poll) }
  }

  private func lookWhenAsked() async {
    var reloader = security.map {
      SecurityReloader(security: $0, readers: readers, logger: logger)
    }
    for await trigger in requests.triggers {
      await reloader?.reloadIfChanged(trigger)
      for file in files { await file.reloadIfChanged(trigger) }
    }
  }
}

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

/// Asks for a look at the files that may change while a node runs: when it is time, and when somebody sends SIGHUP.
package final class ReloadRequests: Sendable {
  /// More than one of a kind in a row are worth one look; these are for a look that takes its time.
  private static let maximumWaiting = 4

  let triggers: AsyncStream<ReloadTrigger>
  private let continuation: AsyncStream<ReloadTrigger>.Continuation

  package init() {
    (triggers, continuation) = AsyncStream.makeStream(bufferingPolicy: .bufferingOldest(Self.maximumWaiting))
  }

  func request(_ trigger: ReloadTrigger) { continuation.yield(trigger) }

  /// Ends `triggers`.
  func finish() { continuation.finish() }
}
