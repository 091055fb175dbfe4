/// The part of one run that a single request to object storage reads.
package struct RemoteChunk: Hashable, Sendable {
  package let file: MergedFile
  package let range: Range<UInt64>

  package init(file: MergedFile, range: Range<UInt64>) {
    self.file = file
    self.range = range
  }
}
