import KubernetesClient
import Synchronization

/// Recently read nodes, shared by all logs. A watch would cost memory for every node of the cluster, and its permission is optional.
final class NodeCache: Sendable {
  enum Query: Hashable {
    case named(String)
    case sample(labelSelector: String?)
  }

  /// Zones and spare nodes rarely change. In seconds.
  static let lifetime: Int64 = 60
  /// The state of a node whose pod is not ready decides about a volume, so it must be about as new as the pass. In seconds.
  static let urgentLifetime: Int64 = 2
  /// One request for so many nodes takes about 2 MB.
  private static let sampleSize = 200

  private let entries = Mutex<[Query: (time: Int64, nodes: [NodeState])]>([:])

  /// - Returns: nothing if the operator may not read nodes.
  func nodes(
    _ query: Query, lifetime: Int64 = lifetime, at time: Int64, from api: any KubernetesAPI
  ) async throws(KubernetesError) -> [NodeState] {
    if let entry = entries.withLock({ $0[query] }), (0..<lifetime).contains(time - entry.time) { return entry.nodes }
    let nodes = try await Self.read(query, from: api)
    entries.withLock { entries in
      if entries[query] == nil { entries = entries.filter { time - $0.value.time < 2 * Self.lifetime } }
      entries[query] = (time, nodes)
    }
    return nodes
  }

  private static func read(_ query: Query, from api: any KubernetesAPI) async throws(KubernetesError) -> [NodeState] {
    do {
      switch query {
      case .named(let name):
        let node = try await api.get(.node, ObjectKey(namespace: "", name: name))
        return [node.map(NodeState.init) ?? NodeState(name: name, health: .deleted)]
      case .sample(let selector):
        return try await api.firstPage(of: .node, labelSelector: selector, limit: sampleSize).map(NodeState.init)
      }
    } catch  where error.isForbidden {
      return []
    }
  }
}
