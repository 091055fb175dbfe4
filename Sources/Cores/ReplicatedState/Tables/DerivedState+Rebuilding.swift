package import LogFormat

/// A repair uses these on a checkpoint whose large tables are lost.
extension DerivedState {
  /// Lists the merged files again.
  ///
  /// - Parameter later: a later manifest, which says which of them are in object storage.
  package mutating func relist(_ files: [MergedFile], storedAsIn later: Manifest?) {
    manifest.files = files
    for file in files { if let folder = later?.stored[file] { manifest.stored[file] = folder } }
  }

  /// The class of a file with records of that partition, by the topic's present settings.
  package func retentionClass(of partition: PartitionNumber) -> RetentionClass {
    topics.topic(of: partition).map { .of($0.settings) } ?? .cluster
  }

  /// Records still name the lost schemas, so new schemas must not get their IDs.
  package mutating func skipLostSchemaIDs(seed: String) {
    guard clusterVersion.has(.schemas) else { return }
    schemas.apply(whole: schemas.fencing(at: maximumAppendTime, in: seed).changes)
  }
}
