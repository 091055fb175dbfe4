import AsyncHTTPClient
import NIOHTTP1

extension RESTClient {
  /// Opens a watch on the changes after `resourceVersion`. Returns when the server has accepted it.
  package func watch(
    _ type: ResourceType, namespace: String?, labelSelector: String?, resourceVersion: String
  ) async throws(KubernetesError) -> WatchEvents {
    try await watch(type, namespace: namespace, labelSelector: labelSelector, [("resourceVersion", resourceVersion)])
  }

  /// The collection as a watch that sends what is there first (KEP-3157). A server that is too old, or has it turned
  /// off, refuses `resourceVersionMatch` in a watch with 422.
  package func streamedList(
    _ type: ResourceType, namespace: String?, labelSelector: String?
  ) async throws(KubernetesError) -> WatchEvents {
    try await watch(
      type, namespace: namespace, labelSelector: labelSelector,
      [("sendInitialEvents", "true"), ("resourceVersionMatch", "NotOlderThan")])
  }

  private func watch(
    _ type: ResourceType, namespace: String?, labelSelector: String?, _ start: [(name: String, value: String)]
  ) async throws(KubernetesError) -> WatchEvents {
    let seconds = options.watchDuration.components.seconds
    // Watches that were opened together end apart.
    let jittered = seconds - Int64.random(in: 0...max(seconds / 10, 0))
    var query = [
      (name: "watch", value: "true"), ("allowWatchBookmarks", "true"), ("timeoutSeconds", "\(max(jittered, 1))"),
    ]
    query += start
    if let labelSelector { query.append(("labelSelector", labelSelector)) }
    let response = try await open(
      APIRequest(method: .GET, path: type.path(namespace: namespace), query: query), with: watches)
    return WatchEvents(body: response.body, maximumEventBytes: options.maximumEventBytes)
  }
}

extension RESTClient {
  /// How often a list starts again because its pages expired under way, before that is the caller's concern.
  private static let maximumListAttempts = 3

  package func list(
    _ type: ResourceType, namespace: String?, labelSelector: String?
  ) async throws(KubernetesError) -> ObjectList {
    var attempt = 1
    while true {
      do {
        return try await pages(type, namespace: namespace, labelSelector: labelSelector)
      } catch  where error.isExpired && attempt < Self.maximumListAttempts {
        // The continue token outlived the server's history: pages of two versions do not make one list.
        attempt += 1
      }
    }
  }

  private func pages(
    _ type: ResourceType, namespace: String?, labelSelector: String?
  ) async throws(KubernetesError) -> ObjectList {
    var list = ObjectList(items: [], resourceVersion: "")
    var continuation: String?
    repeat {
      var query = [(name: "limit", value: "\(options.pageSize)")]
      if let labelSelector { query.append(("labelSelector", labelSelector)) }
      if let continuation { query.append(("continue", continuation)) }
      let page = try await send(APIRequest(method: .GET, path: type.path(namespace: namespace), query: query))
      guard let version = page["metadata"]?["resourceVersion"]?.string, !version.isEmpty else {
        throw .malformed("a list of \(type.plural) without a resourceVersion")
      }
      list.resourceVersion = version
      // An empty list may be `null`: Go writes nil slices so.
      list.items += (page["items"]?.array ?? []).map(type.object)
      continuation = page["metadata"]?["continue"]?.string
    } while continuation?.isEmpty == false
    return list
  }
}
