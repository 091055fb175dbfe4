package import ConfigFiles
import LogFormat
import ReplicaInterface
package import ReplicatedState

/// The limits of a file, and their check of changes to topics.
package final class UsageLimiter: Sendable {
  package let file: EditedFile<UsageLimits>

  package init(path: String) {
    file = EditedFile(
      path: path, maximumBytes: UsageLimits.maximumFileBytes, otherwise: UsageLimits()
    ) { bytes throws(EditedFileError) in try UsageLimits(bytes: bytes) }
  }

  /// Whether topics may become what a change makes of them.
  func check(_ change: TopicChange, in topics: TopicTable) throws(UsageRefusal) {
    try file.contents.check(change, in: topics)
  }
}

extension UsageLimits {
  /// Deleting is always possible, and so is what makes less of what is too much.
  package func check(_ change: TopicChange, in table: TopicTable) throws(UsageRefusal) {
    let (before, after): (Topic?, Usage)
    switch change {
    case .create(_, let name, let partitions, let settings):
      (before, after) = (nil, Usage(name: name, partitions: partitions, keeps: settings.keptBytes))
    case .alter(let id, let partitions, let settings):
      guard let topic = table.topic(id) else { return }
      before = topic
      after = Usage(
        name: topic.name, partitions: partitions ?? topic.partitions.count,
        keeps: (settings ?? topic.settings).keptBytes)
    case .undelete(let id, let name):
      guard let topic = table.deletedTopic(id) else { return }
      (before, after) = (nil, Usage(name: name, partitions: topic.partitions.count, keeps: topic.settings.keptBytes))
    case .delete, .softDelete, .moveStarts: return
    }
    for (scope, limit) in limits(on: after.name.rawValue) {
      guard case .topics(let pattern) = scope, limit.partitions != nil || limit.keptBytes != nil else { continue }
      let others = table.topicsByName.filter { $0.name != after.name && counts($0.name.rawValue, toward: pattern) }
        .map(Usage.init)
      let old = before.map(Usage.init)
      let partitions = others.reduce(after.partitions) { $0 + $1.partitions }
      if let most = limit.partitions, partitions > most, after.partitions > old?.partitions ?? 0 {
        throw .partitions(scope, wanted: partitions, limit: most)
      }
      guard let most = limit.keptBytes, old == nil || after.isMore(than: old) else { continue }
      guard let mine = after.keptBytes else { throw .keepsAll(scope, limit: most) }
      // Other topics without a size limit count as 0: their size is unknown, and they predate this limit.
      let bytes = others.reduce(mine) { sum, other in
        let (sum, overflows) = sum.addingReportingOverflow(other.keptBytes ?? 0)
        return overflows ? .max : sum
      }
      if bytes > most { throw .keptBytes(scope, wanted: bytes, limit: most) }
    }
  }

  private func counts(_ name: String, toward pattern: String) -> Bool {
    // The first test is the cheap one, and rules most topics out.
    name.utf8.starts(with: pattern.utf8.dropLast()) && limits(on: name).contains { $0.scope == .topics(pattern) }
  }

  /// The partitions and bytes that a topic may use.
  private struct Usage {
    var name: TopicName
    var partitions: Int
    /// Bytes of each partition; nil: everything.
    var keeps: UInt64?

    init(name: TopicName, partitions: Int, keeps: UInt64?) {
      (self.name, self.partitions, self.keeps) = (name, partitions, keeps)
    }

    init(_ topic: Topic) {
      self.init(name: topic.name, partitions: topic.partitions.count, keeps: topic.settings.keptBytes)
    }

    var keptBytes: UInt64? {
      keeps.map { bytes in
        let (product, overflows) = bytes.multipliedReportingOverflow(by: UInt64(partitions))
        return overflows ? .max : product
      }
    }

    func isMore(than other: Usage?) -> Bool { (keptBytes ?? .max) > (other?.keptBytes ?? .max) }
  }
}
