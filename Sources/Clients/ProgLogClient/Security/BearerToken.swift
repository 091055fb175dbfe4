import Basics
import GRPCCore
import Synchronization

/// A JSON Web Token that identifies the client, in place of a certificate. It is sent with every call, and only over TLS.
///
/// When a token expires, the server ends the streams that began with it. Consumers and producers then continue with the current token.
public struct BearerToken: Sendable {
  private final class Source: Sendable {
    let path: String?
    let get: @Sendable () async throws -> String

    init(path: String?, get: @escaping @Sendable () async throws -> String) { (self.path, self.get) = (path, get) }
  }

  /// Not for every call, of which there may be thousands a second.
  private static let fileInterval = Duration.seconds(1)
  /// Servers take 12 KiB, and say so.
  private static let maximumFileBytes = 64 << 10

  private let source: Source

  private init(_ source: Source) { self.source = source }

  /// A token from a closure, which runs for every call. It should keep its token, and get a new one shortly before that expires.
  public init(_ provider: @escaping @Sendable () async throws -> String) {
    self.init(Source(path: nil, get: provider))
  }

  /// The token in a file, such as one that Kubernetes projects into a pod. A change of the file takes effect within a second.
  public static func file(_ path: String) -> BearerToken {
    let last = Mutex<(token: String, read: ContinuousClock.Instant)?>(nil)
    return BearerToken(
      Source(path: path) {
        try last.withLock { last in
          if let last, .now - last.read < Self.fileInterval { return last.token }
          // A file that is being rewritten is empty for a moment.
          let token = try (try? Self.read(path)) ?? last?.token ?? Self.read(path)
          last = (token, .now)
          return token
        }
      })
  }

  private static func read(_ path: String) throws(ProgLogError) -> String {
    let bytes: [UInt8]
    do { bytes = try SmallFile.read(path, limit: Self.maximumFileBytes) } catch {
      throw .invalidTLS(file: path, reason: error.isMissingFile ? "there is no such token file" : "\(error.problem)")
    }
    guard let token = Self.token(in: bytes) else {
      throw .invalidTLS(file: path, reason: "a token file must hold one token and nothing else")
    }
    return token
  }

  /// Without the blanks and line ends around it, and a byte order mark; `nil` if that leaves no word of RFC 6750 §2.1.
  static func token(in bytes: [UInt8]) -> String? {
    let words = bytes.trimmingPrefix([0xEF, 0xBB, 0xBF]).split(whereSeparator: " \t\r\n".utf8.contains)
    guard words.count == 1, words[0].allSatisfy({ $0 > 0x20 && $0 < 0x7F && $0 != UInt8(ascii: "\"") }) else {
      return nil
    }
    return String(decoding: words[0], as: UTF8.self)
  }

  /// So that a wrong path is reported before any server is called.
  func checkFile() throws(ProgLogError) {
    if let path = self.source.path { _ = try Self.read(path) }
  }

  /// Adds the token to each call.
  struct Interceptor: ClientInterceptor {
    let token: BearerToken

    func intercept<Input: Sendable, Output: Sendable>(
      request: StreamingClientRequest<Input>,
      context: ClientContext,
      next:
        @concurrent (StreamingClientRequest<Input>, ClientContext) async throws -> StreamingClientResponse<Output>
    ) async throws -> StreamingClientResponse<Output> {
      let text: String
      do { text = try await self.token.source.get() } catch {
        throw RPCError(code: .unauthenticated, message: "the client could not get its token: \(error)")
      }
      guard let token = BearerToken.token(in: Array(text.utf8)) else {
        throw RPCError(code: .unauthenticated, message: "the client's token is empty, or has characters that none has")
      }
      var request = request
      request.metadata.replaceOrAddString("Bearer \(token)", forKey: "authorization")
      return try await next(request, context)
    }
  }
}

extension BearerToken: Hashable {
  /// Tokens of files are equal if their paths are. Any other equals only its copies.
  public static func == (left: Self, right: Self) -> Bool {
    left.source === right.source || left.source.path != nil && left.source.path == right.source.path
  }

  /// See ``==(_:_:)``.
  public func hash(into hasher: inout Hasher) { hasher.combine(self.source.path) }
}
