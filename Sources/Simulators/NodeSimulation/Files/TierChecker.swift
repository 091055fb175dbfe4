import Archive
import CommitLog
import LogFormat
import ReplicaInterface
import ReplicatedState
import Replication
import SimulatorCore

/// Checks the invariants that must hold at every moment while files are evicted from the disks.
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

  /// These objects were spoiled before any member had verified them, so a disk must still have each file.
  func checkCopies(ofSpoiled keys: [String]) {
    guard !keys.isEmpty, let leader = cluster.leader?.server else { return }
    // The leader's log may be ahead of what it serves, and the other way round.
    let served = leader.log.merged.storedFiles
    for (file, folder) in leader.log.derivedState.manifest.stored where served[file] == folder {
      guard keys.contains(where: { folder.url(of: file).hasSuffix("/" + $0) }) else { continue }
      cluster.recorder.cover("a stored object is faulty while disks have its file")
      if cluster.nodes.allSatisfy({ $0.disk.content(of: "\(Node.directory)/\(file.name)") == nil }) {
        cluster.recorder.fail("the last sound copy stays", "no disk has \(keys)")
      }
    }
  }

  func deletes(_ key: String) {
    guard let stored = cluster.leader?.server?.log.derivedState.manifest.stored,
      stored.contains(where: { $1.url(of: $0).hasSuffix("/" + key) })
    else { return }
    cluster.recorder.fail("no needed object is deleted", key)
  }
}

extension Node {
  /// The object storage problem in the node's status; nil if there is none or the node is down.
  var remoteProblem: String? {
    server.flatMap { server in server.process.loop.enter { server.replica.nodeStatus.remote?.problem } }
  }
}

extension Cluster {
  /// The archive's status, as the leader reports it.
  var archive: ArchiveStatus? {
    leader?.server.flatMap { server in server.process.loop.enter { server.replica.nodeStatus.archive } }
  }
}
