import Logging
import NIOCore
import NIOHTTP1

extension RESTClient {
  package func get(_ type: ResourceType, _ key: ObjectKey) async throws(KubernetesError) -> KubernetesObject? {
    do {
      let answer = try await send(APIRequest(method: .GET, path: type.path(to: key)))
      return type.object(answer)
    } catch  where error.isNotFound {
      return nil
    }
  }

  package func create(
    _ object: KubernetesObject, as type: ResourceType
  ) async throws(KubernetesError) -> KubernetesObject {
    let request = APIRequest(
      method: .POST, path: type.path(namespace: object.namespace), body: type.object(object.content).content)
    return type.object(try await send(request))
  }

  package func tryCreate(_ object: KubernetesObject, as type: ResourceType) async throws(KubernetesError) {
    _ = try await send(
      APIRequest(
        method: .POST, path: type.path(namespace: object.namespace), query: [("dryRun", "All")],
        body: type.object(object.content).content))
  }

  package func update(
    _ object: KubernetesObject, as type: ResourceType
  ) async throws(KubernetesError) -> KubernetesObject {
    // Without it the server would replace whatever is there.
    precondition(!object.resourceVersion.isEmpty, "an update of \(type.kind) \(object.key) without a resourceVersion")
    let request = APIRequest(
      method: .PUT, path: type.path(to: object.key), body: type.object(object.content).content)
    return type.object(try await send(request))
  }

  package func apply(
    _ object: KubernetesObject, as type: ResourceType, fieldManager: String
  ) async throws(KubernetesError) -> KubernetesObject {
    try await apply(object, as: type, fieldManager: fieldManager, subresource: nil)
  }

  package func applyStatus(
    _ object: KubernetesObject, as type: ResourceType, fieldManager: String
  ) async throws(KubernetesError) -> KubernetesObject {
    try await apply(object, as: type, fieldManager: fieldManager, subresource: "status")
  }

  package func mergePatch(
    _ type: ResourceType, _ key: ObjectKey, _ patch: JSONValue
  ) async throws(KubernetesError) -> KubernetesObject {
    let request = APIRequest(
      method: .PATCH, path: type.path(to: key), body: patch, contentType: "application/merge-patch+json")
    return type.object(try await send(request))
  }

  /// Reads a subresource of a pod that is text, such as `log` or `proxy/metrics`.
  /// - Parameter port: the pod's port, for `proxy`.
  package func text(
    ofPod key: ObjectKey, port: Int? = nil, _ subresource: String, query: [(name: String, value: String)] = []
  ) async throws(KubernetesError) -> String {
    let path = ResourceType.pod.path(to: key) + (port.map { ":\($0)" } ?? "") + "/\(subresource)"
    return String(buffer: try await body(of: APIRequest(method: .GET, path: path, query: query)))
  }

  package func firstPage(
    of type: ResourceType, labelSelector: String?, limit: Int
  ) async throws(KubernetesError) -> [KubernetesObject] {
    var query = [(name: "limit", value: "\(limit)")]
    if let labelSelector { query.append(("labelSelector", labelSelector)) }
    let page = try await send(APIRequest(method: .GET, path: type.path(namespace: nil), query: query))
    return (page["items"]?.array ?? []).map(type.object)
  }

  package func warnings(about object: KubernetesObject) async throws(KubernetesError) -> [KubernetesObject] {
    let query = [(name: "fieldSelector", value: "involvedObject.uid=\(object.uid),type=Warning")]
    let path = ResourceType.event.path(namespace: object.namespace)
    let events = try await send(APIRequest(method: .GET, path: path, query: query))["items"]?.array ?? []
    return events.sorted { $0["lastTimestamp"]?.string ?? "" > $1["lastTimestamp"]?.string ?? "" }
      .map(ResourceType.event.object)
  }

  package func forceDelete(pod key: ObjectKey, uid: String) async throws(KubernetesError) {
    let options: JSONValue = [
      "apiVersion": "v1", "kind": "DeleteOptions", "gracePeriodSeconds": 0, "preconditions": ["uid": .string(uid)],
    ]
    try await delete(.pod, key, options: options)
  }

  package func delete(
    _ type: ResourceType, _ key: ObjectKey, onlyIf preconditions: DeletePreconditions?, propagation: DeletePropagation
  ) async throws(KubernetesError) {
    var options: JSONValue = [
      "apiVersion": "v1", "kind": "DeleteOptions", "propagationPolicy": .string(propagation.rawValue),
    ]
    if let preconditions {
      var json: [String: JSONValue] = ["uid": .string(preconditions.uid)]
      json["resourceVersion"] = preconditions.resourceVersion.map { .string($0) }
      options["preconditions"] = .object(json)
    }
    try await delete(type, key, options: options)
  }

  private func delete(_ type: ResourceType, _ key: ObjectKey, options: JSONValue) async throws(KubernetesError) {
    do {
      // The answer is the object while finalizers or pods keep it, else a Status of success: neither matters.
      _ = try await send(APIRequest(method: .DELETE, path: type.path(to: key), body: options))
    } catch  where error.isNotFound {
      return
    }
  }

  private func apply(
    _ object: KubernetesObject, as type: ResourceType, fieldManager: String, subresource: String?
  ) async throws(KubernetesError) -> KubernetesObject {
    // apiVersion and kind are required in an apply; managedFields is refused.
    var content = type.object(object.content).content
    content["metadata"]?["managedFields"] = nil
    let request = APIRequest(
      method: .PATCH, path: type.path(to: object.key, subresource: subresource),
      query: [("fieldManager", fieldManager), ("force", "true")],
      // JSON is YAML, and `apply-patch+json` does not exist before 1.32.
      body: content, contentType: "application/apply-patch+yaml")
    return type.object(try await send(request))
  }
}

extension ResourceType {
  func path(to key: ObjectKey, subresource: String? = nil) -> String {
    precondition(!key.name.isEmpty, "a \(kind) without a name cannot be addressed")
    return path(namespace: key.namespace, name: key.name, subresource: subresource)
  }

  /// An object as it is read, with apiVersion and kind, which the items of a list lack.
  func object(_ content: JSONValue) -> KubernetesObject {
    var content = content
    if content["apiVersion"]?.string == nil { content["apiVersion"] = .string(apiVersion) }
    if content["kind"]?.string == nil { content["kind"] = .string(kind) }
    return KubernetesObject(received: content)
  }
}

extension RESTClient {
  /// Asks what the API server can do, as far as it concerns `types`. Throws only when nothing can be learned.
  package func discover(_ types: [ResourceType]) async throws(KubernetesError) -> APIDiscovery {
    var discovery = APIDiscovery()
    try discovery.readGroups(try await get("/apis"))
    do {
      discovery.readVersion(try await get("/version"))
    } catch {
      // Some proxies keep it to themselves; whoever needs the version is told that it is unknown.
      logger.warning("the API server does not report its version", metadata: ["error": "\(error)"])
    }
    for groupVersion in Set(types.map(\.apiVersion)).sorted() where discovery.groupVersions.contains(groupVersion) {
      do {
        discovery.readResources(of: groupVersion, .success(try await get("/apis/\(groupVersion)")))
      } catch {
        logger.warning(
          "cannot read an API group", metadata: ["group": "\(groupVersion)", "error": "\(error)"])
        discovery.readResources(of: groupVersion, .failure(error))
      }
    }
    return discovery
  }

  private func get(_ path: String) async throws(KubernetesError) -> JSONValue {
    try await send(APIRequest(method: .GET, path: path))
  }
}
