import CommitLog
package import LogFormat
import ReplicatedState

/// Holds one history of a cluster: `ID` the first, `ID.2` the next, and so on.
///
/// A log that was put back from a copy gives the same indexes to other entries. It gets a folder of its own, so that no restore
/// mixes the two histories and no object of the earlier one is touched.
package struct ArchiveFolder: Hashable, Sendable {
  package var cluster: String
  package var number: Int

  /// `ID.1` is another name for `ID`, to tell the first folder from the whole cluster.
  package init(name: some StringProtocol) {
    if let dot = name.lastIndex(of: "."), let found = Int32(name[name.index(after: dot)...]), found > 0,
      name[dot...] == ".\(found)"
    {
      (cluster, number) = (String(name[..<dot]), Int(found))
    } else {
      (cluster, number) = (String(name), 1)
    }
  }

  /// The cluster's folders in a listing, the oldest first.
  static func all(of cluster: String, in listing: [String: UInt64]) -> [ArchiveFolder] {
    let folders = Set(
      Set(listing.keys.lazy.map { Substring($0.utf8.prefix { $0 != UInt8(ascii: "/") }) }).map {
        ArchiveFolder(name: $0)
      })
    return folders.filter { $0.cluster == cluster }.sorted { $0.number < $1.number }
  }

  package var name: String { number == 1 ? cluster : label }
  /// The value of `--cluster` that selects this folder and no other.
  package var label: String { "\(cluster).\(number)" }

  func key(_ name: String) -> String { "\(self.name)/\(name)" }

  func key(_ file: MergedFile) -> String { key("files/" + file.name) }
}

extension ArchiveIndex {
  package var folder: ArchiveFolder { ArchiveFolder(name: cluster) }

  /// The folder to restore from, among those of one cluster: the newest that covers the time.
  ///
  /// - Parameter time: nil: the newest moment. An abandoned history never stands in for it.
  package static func choose(from folders: [ArchiveIndex], at time: Timestamp?) throws(ArchiveError) -> ArchiveIndex {
    let sorted = folders.sorted { $0.folder.number < $1.folder.number }
    guard let newest = sorted.last else { throw ArchiveError("the archive has no backup") }
    guard sorted.count > 1 else { return newest }
    let problem: String
    if let time {
      let covering = sorted.filter { $0.periods.contains { $0.contains(time) } }
      if covering.count == 1 { return covering[0] }
      problem = "\(covering.isEmpty ? "none covers" : "more than one covers") \(time.rfc3339)"
    } else if let until = newest.restorableUntil {
      guard sorted.dropLast().contains(where: { $0.latestTime ?? until > until }) else { return newest }
      problem = "an earlier one was still written to after the last"
    } else {
      problem = "the last has no complete backup yet"
    }
    throw ArchiveError(
      "cluster \(newest.folder.cluster) has \(sorted.count) histories, and \(problem): see 'logctl backup list', and choose "
        + "a time, or one of \(sorted.map(\.folder.label).joined(separator: ", ")) as the cluster")
  }
}
