import Basics
import FoundationEssentials
import Glibc
import HTTPServing
import HTTPTypes
import Hummingbird
import Logging
import NIOCore

/// Serves the page on this machine alone, below a secret that keeps its other users out.
struct PageServer {
  private typealias Routes = RouterGroup<BasicRequestContext>

  /// A record of the default limit in Base64 fits, and so does a search of the most partitions that a topic can have.
  private static let maximumRequestBytes = 8 << 20

  let port: Int
  let host: any ConsoleHost
  let pageGuard: PageGuard
  let cluster: ClusterMonitor
  let topics: TopicsSource
  let groups: GroupsSource
  let queues: QueuesSource
  let backups: BackupsSource
  let access: AccessSource
  let mirrors: MirrorsSource
  let schemas: SchemasSource
  let search: RecordSearch
  let export: RecordExport
  let changes: PageChanges
  /// 128 bits of the system's randomness, in hexadecimal.
  let secret = (0..<2).map { _ in String(UInt64.random(in: 1 << 60 ... .max), radix: 16) }.joined()

  /// Until the task is cancelled.
  ///
  /// - Parameter onListening: told the page's address.
  func run(onListening: @escaping @Sendable (String) -> Void) async throws {
    let responder = HostCheck(self.router.buildResponder()) { _ in
      Self.answer("text/plain", Array("open the console at 127.0.0.1 or localhost\n".utf8), status: .forbidden)
    }
    let application = Application(
      responder: responder, server: .stoppableHTTP1,
      configuration: ApplicationConfiguration(address: .hostname("127.0.0.1", port: self.port), serverName: nil),
      onServerRunning: { [secret] channel in
        onListening("http://127.0.0.1:\(channel.localAddress?.port ?? 0)/\(secret)/")
      }, logger: Logger(label: "logctl") { _ in SwiftLogNoOpLogHandler() })
    do { try await application.run() } catch let error as IOError {
      let reason = String(cString: strerror(error.errnoCode)).lowercased()
      throw PageError(.serviceUnavailable, "cannot listen on 127.0.0.1:\(self.port): \(reason)")
    }
  }

  private var router: Router<BasicRequestContext> {
    let router = Router()
    let page = router.group("\(self.secret)")
    page.get("/") { _, _ in Self.answer("text/html; charset=utf-8", PageFiles.html) }
    page.get("console.css") { _, _ in Self.answer("text/css; charset=utf-8", PageFiles.css) }
    for (name, bytes) in PageFiles.modules {
      page.get("\(name)") { _, _ in Self.answer("text/javascript; charset=utf-8", bytes) }
    }
    self.get("state", in: page) { try await self.cluster.state() }
    self.get("topics", in: page) { try await self.topics.list() }
    self.get("groups", in: page) { try await self.groups.list() }
    self.get("queues", in: page) { try await self.queues.list() }
    self.get("transactions", in: page) { try await self.groups.transactions() }
    self.get("backups", in: page) { try await self.backups.archive() }
    self.get("deleted-topics", in: page) { try await self.topics.deleted() }
    self.get("users", in: page) { try await self.access.users() }
    self.get("acls", in: page) { try await self.access.acls() }
    self.get("quotas", in: page) { try await self.access.quotas() }
    self.get("mirrors", in: page) { try await self.mirrors.list() }
    self.get("subjects", in: page) { try await self.search.codecs.subjects() }
    self.post("topic", in: page, self.topics.detail)
    self.post("offsets", in: page, self.topics.offsets)
    self.post("group", in: page, self.groups.detail)
    self.post("queue", in: page, self.queues.detail)
    self.post("queue-settings", in: page, self.queues.settings)
    self.post("queue-jobs", in: page, self.queues.jobs)
    self.post("records", in: page, self.search.step)
    self.post("export", in: page, self.export.piece)
    self.post("settings", in: page, self.topics.settings)
    self.post("removal", in: page, self.topics.removal)
    self.post("preview-settings", in: page, self.changes.preview)
    self.post("check-access", in: page, self.access.check)
    self.post("mirror", in: page, self.mirrors.detail)
    self.post("subject", in: page, self.schemas.detail)
    self.post("sample", in: page, self.schemas.sample)
    self.post("produce", in: page, isChange: true, self.changes.produce)
    self.post("create-topic", in: page, isChange: true, self.changes.createTopic)
    self.post("undelete-topic", in: page, isChange: true, self.changes.undeleteTopic)
    self.post("reset-group", in: page, isChange: true, self.changes.resetGroup)
    self.post("pause-queue", in: page, isChange: true, self.changes.pauseQueue)
    self.post("purge-queue", in: page, isChange: true, self.changes.purgeQueue)
    self.post("redrive-queue", in: page, isChange: true, self.changes.redriveQueue)
    return router
  }

  private func get<Answer: Encodable & Sendable>(
    _ path: RouterPath, in page: Routes, _ answer: @escaping @Sendable () async throws -> Answer
  ) {
    page.get(path) { request, _ in
      try await self.json {
        try self.pageGuard.checkCall(request.head)
        return try await answer()
      }
    }
  }

  /// A call with arguments. They are in the body, because keys and names may have any bytes and be long.
  private func post<Question: Decodable & Sendable, Answer: Encodable & Sendable>(
    _ path: RouterPath, in page: Routes, isChange: Bool = false,
    _ answer: @escaping @Sendable (Question) async throws -> Answer
  ) {
    page.post(path) { request, _ in
      try await self.json {
        try self.pageGuard.checkCall(request.head)
        if isChange { try self.pageGuard.checkChange(request.head) }
        let body: ByteBuffer
        do { body = try await request.body.collect(upTo: Self.maximumRequestBytes) } catch is NIOTooManyBytesError {
          throw PageError(.contentTooLarge, "the console takes at most 8 MiB: use 'logctl produce' for large records")
        }
        return try await answer(CheckedJSON.decode(Question.self, from: Data(body.readableBytesView)))
      }
    }
  }

  private func json(_ body: () async throws -> some Encodable) async throws -> Response {
    let encoder = JSONEncoder()
    encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
    do { return Self.answer("application/json", Array(try encoder.encode(await body()))) } catch {
      let error = PageError(error, host: self.host)
      return Self.answer("application/json", Array(try encoder.encode(["error": error.message])), status: error.status)
    }
  }

  /// Nothing from elsewhere is loaded or run, and no script can turn text into markup, whatever is in a record.
  private static let policy =
    "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; img-src data:; base-uri 'none'; "
    + "form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'; trusted-types 'none'"

  private static func answer(_ type: String, _ bytes: [UInt8], status: HTTPResponse.Status = .ok) -> Response {
    Response(
      status: status,
      headers: [
        .contentType: type, .cacheControl: "no-store", .contentSecurityPolicy: self.policy,
        .xContentTypeOptions: "nosniff",
      ], body: ResponseBody(byteBuffer: ByteBuffer(bytes: bytes)))
  }
}
