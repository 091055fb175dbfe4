package import LogFormat
package import ReplicatedState

extension Command {
  /// Returns what the command destroys, given the entries that were planned for it and the topics before them.
  package func deletions(by entries: [RecordBatch], in topics: TopicTable) -> [Deletion] {
    switch self {
    case .expiry(let deletion): return [deletion]
    case .group(let name, .delete): return [Deletion(.group(name), by: .request)]
    case .group(let name, .forget(let partitions)) where !partitions.isEmpty:
      return [Deletion(.offsets(group: name, partitions), by: .request)]
    case .topic(let requested):
      let rule: Deletion.Rule =
        switch requested {
        case .create, .alter: .partitionLimit
        case .delete, .softDelete, .undelete, .moveStarts: .request
        }
      return entries.compactMap(\.topicChange).flatMap(topics.subjects).map { Deletion($0, by: rule) }
    case .table(let command): return command.deletions(by: entries, in: topics)
    case .group, .transaction, .version, .limits, .append: return []
    }
  }

  /// Makes the command that carries out an expiry.
  init(expiring subject: Deletion.Subject) {
    switch subject {
    case .group(let name): self = .group(name, .delete)
    case .offsets(let name, let partitions): self = .group(name, .forget(partitions))
    case .transactionalID(let name): self = .transaction(name, .expire)
    case .records, .supersededRecords, .jobs, .topic, .schemas, .backups:
      preconditionFailure("no command expires \(subject)")
    }
  }
}

extension TopicTable {
  fileprivate func subjects(destroyedBy change: TopicChange) -> [Deletion.Subject] {
    switch change {
    case .delete(let id): (topic(id) ?? deletedTopic(id)).map { [.topic(id, $0.name)] } ?? []
    case .moveStarts(_, _, let starts): starts.sorted { $0.key < $1.key }.compactMap { records(of: $0, before: $1) }
    case .create, .alter, .softDelete, .undelete: []
    }
  }
}
