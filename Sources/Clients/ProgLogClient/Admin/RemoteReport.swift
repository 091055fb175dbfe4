/// The merged files that are in object storage, as one node sees them.
package struct RemoteReport: Hashable, Sendable {
  package var files: Int
  package var bytes: UInt64
  /// The part of `bytes` that is still in the folder of the cluster that this one was restored from.
  package var borrowedBytes: UInt64
  /// The size of the segments and merged files on the node's disk.
  package var localBytes: UInt64
  /// Why the node cannot read some of the files.
  package var problem: String?

  package init(files: Int, bytes: UInt64, borrowedBytes: UInt64, localBytes: UInt64, problem: String?) {
    (self.files, self.bytes, self.borrowedBytes) = (files, bytes, borrowedBytes)
    (self.localBytes, self.problem) = (localBytes, problem)
  }
}
