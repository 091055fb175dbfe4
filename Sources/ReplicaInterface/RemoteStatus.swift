/// The merged files that are in object storage, as one member sees them.
package struct RemoteStatus: Hashable, Sendable {
  package var files = 0
  package var bytes: UInt64 = 0
  /// Of `bytes`, those in the folder of another cluster.
  package var borrowedBytes: UInt64 = 0
  /// Of the segments and merged files on its disk.
  package var localBytes: UInt64 = 0
  /// Why this member cannot read some of the files, or evict its copies.
  package var problem: String?

  package init() {}
}
