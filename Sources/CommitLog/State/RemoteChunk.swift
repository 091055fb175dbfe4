/// What one request to object storage reads: a part of one run.
package struct RemoteChunk: Hashable, Sendable {
  package let file: MergedFile
  package let range: Range<UInt64>
}
