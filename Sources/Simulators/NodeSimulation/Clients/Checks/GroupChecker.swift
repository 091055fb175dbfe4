import KafkaProtocol

/// Compares what is said about groups: their committed offsets, and the owners of their partitions.
final class GroupChecker {
  struct Key: Hashable {
    var group: String
    var partition: PartitionKey
  }

  private struct Commit {
    var key: Key
    var offset: Int64
    var transaction: SentTransaction?
    /// Another generation had its assignments before the commit was sent.
    var isFenced: Bool
    var isRefused = false
  }

  private struct Ownership: Hashable {
    var key: Key
    var generation: Int32
  }

  private let reporter: CheckReporter
  /// In the order in which they were sent. Each carries its index as metadata, so a fetched offset names its commit.
  private var commits: [Commit] = []
  /// The newest commit that was acknowledged or fetched.
  private var newest: [Key: Int] = [:]
  private var owners: [Ownership: String] = [:]
  /// The newest with an assignment, by group.
  private var generations: [String: Int32] = [:]
  /// The names of the groups whose members have epochs of their own (KIP-848).
  var groupsWithEpochs: Set<String> = []
  private var newestOwners: [Key: (member: String, generation: Int32)] = [:]
  /// Those that a commit was sent for.
  private(set) var keys: [Key] = []

  init(_ reporter: CheckReporter) { self.reporter = reporter }

  /// - Returns: the commit's number, which is its metadata.
  func makeCommit(
    _ key: Key, offset: Int64, by member: String = "", generation: Int32 = .max, in transaction: SentTransaction? = nil
  ) -> Int {
    if !keys.contains(key) { keys.append(key) }
    let isFenced =
      groupsWithEpochs.contains(key.group)
      ? newestOwners[key].map { $0.member != member && generation < $0.generation } ?? false
      : generation < generations[key.group] ?? 0
    commits.append(Commit(key: key, offset: offset, transaction: transaction, isFenced: isFenced))
    return commits.count - 1
  }

  /// For a request that cannot carry metadata.
  ///
  /// - Returns: the commit's number, which is its offset.
  func makeBareCommit(_ key: Key, in transaction: SentTransaction) -> Int {
    makeCommit(key, offset: Int64(commits.count), in: transaction)
  }

  func acknowledged(_ number: Int) {
    let key = commits[number].key
    reporter.require(
      !commits[number].isFenced, "a partition has one owner",
      "group \(key.group) took commit \(number) in \(key.partition) from an old generation")
    newest[key] = max(number, newest[key] ?? number)
  }

  func refused(_ number: Int) { commits[number].isRefused = true }

  /// The oldest commit that an OffsetFetch may return if it is sent now.
  func oldestAllowed(_ key: Key) -> Int? {
    let committed = commits.lastIndex { $0.key == key && $0.transaction?.isCommitted == true }
    return [newest[key], committed].compactMap { $0 }.max()
  }

  func fetched(_ result: OffsetFetchRequest.PartitionResult, for key: Key, oldestAllowed: Int?) {
    var event: String { "group \(key.group) has offset \(result.offset) in \(key.partition)" }
    let number = result.metadata.flatMap { Int($0) } ?? (result.offset < 0 ? nil : Int(result.offset))
    if let oldestAllowed, number ?? -1 < oldestAllowed {
      return reporter.fail(
        "committed offsets never go back",
        "\(event) from commit \(number ?? -1), after \(commits[oldestAllowed].offset) from commit \(oldestAllowed)")
    }
    guard result.offset >= 0 else { return }
    guard let number, commits.indices.contains(number), commits[number].key == key,
      commits[number].offset == result.offset, !commits[number].isRefused
    else { return reporter.fail("offsets are those committed", "\(event), which was refused or never sent") }
    commits[number].transaction?.resolve(isCommitted: true, reporter, because: event)
    acknowledged(number)
  }

  func assigned(_ key: Key, to member: String, generation: Int32) {
    generations[key.group] = max(generation, generations[key.group] ?? generation)
    if generation >= newestOwners[key]?.generation ?? 0 { newestOwners[key] = (member, generation) }
    let owner = owners.updateValue(member, forKey: Ownership(key: key, generation: generation)) ?? member
    reporter.require(
      owner == member, "a partition has one owner",
      "\(owner) and \(member) own \(key.partition) in generation \(generation) of \(key.group)")
  }
}
