import AsyncHTTPClient
import Basics
import NIOCore

/// The events of one watch, read from the connection as they are asked for; to be iterated once.
///
/// Ends when the server ends the watch. Cancelling the task or dropping the iterator closes the connection.
package struct WatchEvents: AsyncSequence {
  package typealias Element = WatchEvent
  package typealias Failure = KubernetesError

  let body: HTTPClientResponse.Body
  let maximumEventBytes: Int

  package struct AsyncIterator: AsyncIteratorProtocol {
    var chunks: HTTPClientResponse.Body.AsyncIterator
    var lines: LineSplitter

    package mutating func next() async throws(KubernetesError) -> WatchEvent? {
      try await next(isolation: #isolation)
    }

    package mutating func next(
      isolation actor: isolated (any Actor)?
    ) async throws(KubernetesError) -> WatchEvent? {
      while true {
        if let line = try nextLine() {
          // The Go decoder skips white space between objects.
          if line.isEmpty { continue }
          return try WatchEvent(try JSONCoding.decode(ByteBuffer(bytes: line)))
        }
        guard let chunk = try await nextChunk(isolation: actor) else {
          guard lines.finish() == nil else { throw .transport("the watch ended in the middle of an event") }
          return nil
        }
        lines.append(Array(buffer: chunk))
      }
    }

    private mutating func nextLine() throws(KubernetesError) -> [UInt8]? {
      do { return try lines.next() } catch { throw .malformed("a line of a watch is longer than \(error.limit) bytes") }
    }

    private mutating func nextChunk(
      isolation actor: isolated (any Actor)?
    ) async throws(KubernetesError) -> ByteBuffer? {
      do {
        return try await chunks.next(isolation: actor)
      } catch {
        throw RESTClient.transportError(error, "the watch")
      }
    }
  }

  package func makeAsyncIterator() -> AsyncIterator {
    AsyncIterator(chunks: body.makeAsyncIterator(), lines: LineSplitter(limit: maximumEventBytes))
  }
}

/// One event of a watch.
package enum WatchEvent: Sendable, Hashable {
  case added(KubernetesObject)
  case modified(KubernetesObject)
  case deleted(KubernetesObject)
  /// Everything up to this resource version has been sent, though nothing that we watch changed.
  case bookmark(resourceVersion: String)
  /// The end of a streamed list: all its objects have been sent, as of this resource version.
  case listed(resourceVersion: String)
  /// The server gives up on this watch; 410 says that its resource version is too old.
  case error(APIStatus)
}

extension WatchEvent {
  /// Reads `{"type": …, "object": …}`. Objects of a watch carry their apiVersion and kind themselves.
  init(_ json: JSONValue) throws(KubernetesError) {
    guard let type = json["type"]?.string, let object = json["object"], object.object != nil else {
      throw .malformed("a watch event without type and object")
    }
    switch type {
    case "ADDED": self = .added(try Self.versioned(object, type))
    case "MODIFIED": self = .modified(try Self.versioned(object, type))
    case "DELETED": self = .deleted(try Self.versioned(object, type))
    case "BOOKMARK":
      let bookmark = try Self.versioned(object, type)
      let isEnd = bookmark.annotations[Self.endOfList] == "true"
      self =
        isEnd
        ? .listed(resourceVersion: bookmark.resourceVersion) : .bookmark(resourceVersion: bookmark.resourceVersion)
    case "ERROR":
      self = .error(APIStatus(object, httpStatus: object["code"]?.integer.flatMap(Int.init(exactly:)) ?? 500))
    default: throw .malformed("a watch event of the unknown type \(type)")
    }
  }

  private static let endOfList = "k8s.io/initial-events-end"

  private static func versioned(_ json: JSONValue, _ type: String) throws(KubernetesError) -> KubernetesObject {
    let object = KubernetesObject(received: json)
    guard !object.resourceVersion.isEmpty else {
      throw .malformed("a watch event \(type) whose object has no resourceVersion")
    }
    return object
  }
}
