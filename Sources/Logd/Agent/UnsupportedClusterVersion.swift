import CommitLog

/// The log belongs to a cluster that can do more than this node.
struct UnsupportedClusterVersion: Error, CustomStringConvertible {
  var version: ClusterVersion
  var supported: ClusterVersion
  var directory: String

  var description: String {
    "the log in \(directory) belongs to a cluster of version \(version), and this node supports \(supported): "
      + "run the release that wrote it"
  }
}
