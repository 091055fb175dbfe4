/// The merged files that are in object storage, as one member sees them.
package struct RemoteStatus: Hashable, Sendable {
  package var files = 0
  package var bytes: UInt64 = 0
  /// The part of `bytes` that is in another cluster's folder.
  package var borrowedBytes: UInt64 = 0
  /// The size of the segments and merged files on the node's disk.
  package var localBytes: UInt64 = 0
  /// Why this member cannot read some of the files, or evict its copies.
  package var problem: String?

  package init() {}
}
