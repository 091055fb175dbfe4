import Broker
import CommitLog
import LogFormat
import NIOCore
import Raft
import ReplicatedState
import Replication

/// Checks that the nodes end with the same entries and the same state.
struct Agreement {
  let cluster: Cluster

  /// Why the nodes cannot be compared yet; nil: all have committed and flushed the same entries, and no more.
  var unfinished: String? {
    guard let last = cluster.leader?.server?.status.lastIndex else { return "no node leads" }
    for node in cluster.nodes {
      guard let server = node.server, !server.isStopping else { return "\(node.name) is down" }
      let status = server.status
      guard [status.lastIndex, status.flushedIndex, status.commitIndex].allSatisfy({ $0 == last }) else {
        return "\(node.name) has flushed \(status.flushedIndex) and committed \(status.commitIndex) of \(last) entries"
      }
      guard !status.isTailUnverified else { return "\(node.name) has not verified the end of its log" }
      guard server.broker.gate.accessTable != nil else { return "\(node.name) has not confirmed its ACLs" }
    }
    return nil
  }

  /// The faults end before the timeout, so the wait may fail only for a member that has been replaced since. The one stated limit is a
  /// member that has more than the others and cannot send it: they go on without it after twice the timeout.
  private func checkSkippedMembers(of node: Node, _ status: Raft.Status) {
    let hasWaitedTwice =
      Duration(cluster.scheduler.now - node.startedAt) >= cluster.settings.raft.absentMemberTimeout * 2
    for skipped in status.skippedMembers {
      if hasWaitedTwice, cluster.nodes.contains(where: { $0.name == skipped.id.name && $0.hadDamagedSegment }) {
        cluster.recorder.cover("a member that cannot send its entries is skipped")
      } else {
        cluster.recorder.fail("after a loss of power a node waits for every member", "\(node.name) skipped \(skipped)")
      }
    }
  }

  func check() {
    var entries: [LogIndex: RecordBatch] = [:]
    guard let expected = cluster.leader?.server?.log.derivedState else { return }
    for entry in cluster.committedAtPowerLoss where expected.terms.term(at: entry.index) != entry.term {
      cluster.recorder.fail("a committed entry survives a loss of power", "entry \(entry) was replaced")
    }
    for node in cluster.nodes {
      guard let server = node.server else { continue }
      compareEntries(of: node, server.log, with: &entries)
      checkSkippedMembers(of: node, server.status)
      let stored = server.log.derivedState
      func compare<Table: Equatable>(_ name: String, _ table: KeyPath<DerivedState, Table>, served: Table?) {
        for (view, found) in [("stored", stored[keyPath: table]), ("served", served)]
        where found != expected[keyPath: table] {
          let both = "\(found.map { "\($0)" } ?? "none") instead of \(expected[keyPath: table])"
          cluster.recorder.fail("nodes have the same state", "the \(view) \(name) of \(node.name): \(both)")
        }
      }
      server.process.loop.enter {
        compare("topics", \.topics, served: server.replica.topics)
        compare("groups", \.groups, served: server.replica.groups)
        compare("transactions", \.transactions, served: server.replica.transactions)
        compare("producers", \.topicProducers, served: server.replica.producers)
        compare("ACLs", \.access, served: server.broker.gate.accessTable)
        compare("hold and erasure", \.retention, served: server.replica.committed(RetentionTable.self))
        compare("queues", \.queues, served: server.replica.committed(QueueTable.self))
        compare("merged files", \.manifest, served: stored.manifest)
      }
    }
  }

  private func compareEntries(of node: Node, _ log: Log, with entries: inout [LogIndex: RecordBatch]) {
    let check = "nodes have the same entries"
    var next = log.start.nextIndex
    while next < log.flushedEnd.nextIndex {
      let batches: [RecordBatch]
      do { batches = try log.readStored(from: next, maximumBytes: 1 << 20) } catch {
        return cluster.recorder.fail(check, "\(node.name) cannot read entry \(next): \(error)")
      }
      guard let last = batches.last else { return cluster.recorder.fail(check, "\(node.name) lacks entry \(next)") }
      for batch in batches {
        cluster.recorder.mix(UInt64(batch.bodyChecksum))
        guard let other = entries.updateValue(batch, forKey: batch.index), other != batch else { continue }
        return cluster.recorder.fail(check, "entry \(batch.index) of \(node.name) differs")
      }
      next = LogIndex(last.index.rawValue + 1)
    }
  }
}
