package import KafkaClient
import LogFormat
import ReplicatedState

/// The two clusters of a mirror, and what is copied between them.
package struct MirrorLink: Sendable {
  package let source: any KafkaReader
  package let target: any MirrorTarget
  package let options: MirrorOptions
  let progress: CopyProgress

  package init(source: any KafkaReader, target: any MirrorTarget, options: MirrorOptions) {
    (self.source, self.target, self.options) = (source, target, options)
    progress = CopyProgress(bytesPerSecond: options.bytesPerSecond)
  }

  /// The selected topics, by name. One that was promoted and then deleted is not copied again.
  func pairs(in cluster: KafkaClusterView, _ view: MirrorView) throws -> [TopicPair] {
    let deleted = progress.deletedTopics(seeing: view)
    return try TopicPair.all(in: cluster, view, options).filter {
      options.copiesDeletedTopics || !deleted.contains($0.name)
    }
  }
}
