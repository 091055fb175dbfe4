import Archive
import CommitLog
import Simulation

/// What must hold at every moment while files leave the disks.
struct TierChecker {
  let cluster: Cluster

  func observe(isHealed: Bool) {
    for node in cluster.nodes {
      guard let log = node.server?.log, let names = try? node.disk.names(inDirectory: Node.directory) else { continue }
      let lacking = log.merged.lacking
      if let gone = log.merged.localFiles.first(where: { !names.contains($0.name) && !lacking.contains($0) }) {
        cluster.recorder.fail("a file stays until it is stored and indexed", "\(node.name) has lost \(gone.name)")
      }
      let (held, capacity) = log.merged.withChunks { ($0.heldBytes, $0.limits.capacityBytes) }
      if held > capacity { cluster.recorder.fail("the cache has a bound", "\(node.name) holds \(held) bytes") }
      if held > 0 { cluster.recorder.cover("records are read from object storage") }
      if !isHealed, !log.merged.storedFiles.isEmpty { cluster.recorder.cover("files are stored during the faults") }
      if !isHealed, held > 0 { cluster.recorder.cover("object storage is read during the faults") }
    }
  }

  func deletes(_ key: String) {
    guard let stored = cluster.leader?.server?.log.derivedState.manifest.stored,
      stored.contains(where: { $1.url(of: $0).hasSuffix("/" + key) })
    else { return }
    cluster.recorder.fail("no needed object is deleted", key)
  }
}
