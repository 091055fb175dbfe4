/// A kind of file in a data directory.
struct Row: Sendable {
  /// The test that covers a kind of file which no scene has.
  struct OtherTest: Sendable {
    let reason: String
    /// The path below `Tests`.
    let file: String
    let name: String
  }

  /// As in docs/internals/formats.md. Whatever stands in angle brackets, `*` and `N` can be any text.
  let name: String
  /// The scenes in which it is harmed. Each must have such a file.
  private(set) var scenes: [Scene.Contents] = []
  /// Whether only the members of a cluster with one voter have it.
  private(set) var needsSoleVoter = false
  private(set) var otherTest: OtherTest?

  private init(_ name: String, in scenes: Scene.Contents..., needsSoleVoter: Bool = false) {
    self.name = name
    self.scenes = scenes
    self.needsSoleVoter = needsSoleVoter
  }

  private init(_ name: String, notHere reason: String, file: String, test: String) {
    self.name = name
    otherTest = OtherTest(reason: reason, file: file, name: test)
  }

  static let all = [
    Row("meta", in: .log, .topics),
    Row("vote", in: .log, .topics),
    Row("end", in: .log, .topics),
    Row("lock", in: .log),
    Row("<index>.store", in: .log, .topics, .merged),
    Row("<index>.index", in: .log),
    Row("<index>.partitions", in: .topics),
    Row("*.times", in: .topics),
    Row("<index>-<n>-<checksum>.merged", in: .topics),
    Row("<index>.state", in: .topics, .merged),
    Row("<index>.head", in: .topics, needsSoleVoter: true),
    Row("<number>.runs", in: .tiered),
    Row("scrubbed-object", in: .tiered),
    Row("retention", in: .topics),
    Row("reserve.new", in: .topics),
    Row("merge-reserve.new", in: .topics),
    Row("cut", in: .truncating),
    Row(
      "reset", notHere: "it exists only while a member's log is replaced, and so its records are not all there",
      file: "CommitLogTests/ResetTests.swift", test: "a note that is damaged, or of another log, is reported"),
    Row(
      "faulty-objects", notHere: "it exists only while an object in storage is harmed too",
      file: "ArchiveTests/LostObjectTests.swift", test: "Findings are read back as they were written, and not if a bit"),
    Row(
      "gossip-peers", notHere: "simulated nodes do not gossip", file: "GossipTests/Shell/KnownPeersTests.swift",
      test: "lines that are no peers are counted"),
    Row(
      "committed-schemas", notHere: "only logd writes it", file: "ClusterTests/Python/test_schema_ids.py",
      test: "test_a_member_that_restarts_alone_serves_the_ids_that_were_committed"),
    Row(
      "archive-recovery", notHere: "it exists only while a cluster has lost its quorum",
      file: "ClusterTests/Python/test_recovery_archive.py", test: "test_only_consent_leaves_out_a_part_of_the_archive"),
    Row(
      "restoring", notHere: "only its presence counts, and the directory is no node's yet",
      file: "DamageTests/DamageTableTests.swift", test: "A restore that has not finished fails the verification"),
    Row(
      "<index>.repaired", notHere: "it exists only while a store is harmed too",
      file: "CommitLogTests/SegmentRepairTests.swift", test: "A flipped bit anywhere in a store is found and repaired"),
    Row(
      "repaired-header", notHere: "it exists only while a store is harmed too",
      file: "CommitLogTests/SegmentRepairTests.swift", test: "A flipped bit anywhere in a store is found and repaired"),
    Row(
      "damaged-tail", notHere: "no start reads it", file: "CommitLogTests/SegmentRepairTests.swift",
      test: "Only a replicated log gives up a damaged tail"),
    Row(
      "damaged-N/", notHere: "no start reads it", file: "LogctlTests/LogFilesTests.swift",
      test: "damage is named and ends with exit code 1, until it is cut off"),
    Row(
      "rebuild/", notHere: "it is cleared without being read", file: "ArchiveTests/LostObjectTests.swift",
      test: "Each file is made again from the archive's entries, and leaves nothing on the disk"),
    Row(
      "*.new", notHere: "it is removed without being read", file: "CommitLogTests/RecoveryTests.swift",
      test: "half-made files are removed"),
  ]

  func isHarmed(in scene: Scene) -> Bool {
    scenes.contains(scene.contents) && (!needsSoleVoter || scene.members.voters == 1)
  }

  func matches(_ file: String) -> Bool {
    if name.hasSuffix("/") { return file.hasPrefix(name.prefix { $0 != "N" }) && file.contains("/") }
    guard let wildcard = name.lastIndex(where: { $0 == ">" || $0 == "*" }) else { return file == name }
    return file.hasSuffix(name[name.index(after: wildcard)...]) && !file.contains("/")
  }

  /// Returns the files to harm. Opening a log treats the oldest segment and the last one differently from the rest.
  func choose(among names: some Sequence<String>) -> [(label: String, file: String)] {
    let files = names.filter(matches).sorted()
    guard let oldest = files.first, let last = files.last else { return [] }
    guard files.count > 1 else { return [(name, oldest)] }
    let middle = files.count > 2 && name.hasSuffix(".store") ? [("middle \(name)", files[files.count / 2])] : []
    return [("oldest \(name)", oldest)] + middle + [("last \(name)", last)]
  }
}
