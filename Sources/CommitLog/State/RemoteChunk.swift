/// The part of one run that a single request to object storage reads.
package struct RemoteChunk: Hashable, Sendable {
  package let file: MergedFile
  package let range: Range<UInt64>
}
