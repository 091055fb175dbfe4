import Archive
import ArgumentParser
import Basics
import CommitLog
import FoundationEssentials
import LogFormat
import Mirror
import ProgLogClient
import RegistryCore
import ReplicatedState
import Schemas
import Synchronization

/// Brings one topic from a backup into a running cluster, with its offsets.
struct TopicRestore {
  enum SchemaChoice: EnumerableFlag {
    case importSchemas, ignoreSchemaIds

    static func help(for value: Self) -> ArgumentHelp? {
      value == .importSchemas
        ? "With --topic: first copy the backup's subjects that its records need, with their IDs."
        : "With --topic: copy its records even if their schema IDs mean other schemas in the cluster."
    }
  }

  private static let remedies = SchemaInspector.Remedies(
    toImport: "pass --import-schemas", toCompare: "the backup lacks that ID, so restore into another cluster",
    toIgnore: "restore the whole backup with --data-dir, or pass --ignore-schema-ids and give the readers its schemas")

  /// The mirror that restored topics belong to.
  private static let mirror = "restore"

  let backup: BackupOptions
  let connection: ConnectionOptions
  let topic: String
  let newName: String
  let skipsMissing: Bool
  let schemas: SchemaChoice?

  func run() async throws {
    try await self.connection.withClient { client in
      let target = MirrorConnection(client: client, name: Self.mirror)
      try await self.checkName(at: target)
      try await self.backup.withRestore { restore in
        let isDone = Atomic(false)
        try await Interruption.stopping {
          try await self.copy(restore, to: target)
          isDone.store(true, ordering: .relaxed)
        }
        guard isDone.load(ordering: .relaxed) else {
          throw ArchiveError("interrupted: to go on, repeat the command with --to \(restore.until.rfc3339)")
        }
      }
    }
  }

  /// Before the backup is read, which may take hours.
  private func checkName(at target: MirrorConnection) async throws {
    let earlier = try await target.view(withOffsets: false).topics.first { $0.name == self.newName }
    guard earlier?.isPromoted != false else { return }
    _ = try TopicName(self.newName)
    guard try await !target.client.topics().contains(where: { $0.name == self.newName }) else {
      throw ArchiveError("the cluster has a topic \"\(self.newName)\": give the restored one another name with --as")
    }
  }

  private func copy(_ restore: Restore, to target: MirrorConnection) async throws {
    let directory = "\(Environment.process.value("TMPDIR") ?? "/var/tmp")/proglog-restore-\(UUID())"
    defer { try? FileManager.default.removeItem(atPath: directory) }
    try SmallFile.makeDirectory(directory)
    let log = try Log(directory: directory)
    // The records of other topics do not matter.
    var lenient = restore
    lenient.skipsMissing = true
    let outcome = try await lenient.run(showingProgressInto: log).outcome
    try restore.relocateStoredFiles(of: log)
    let time = restore.until.rfc3339
    let found: Topic
    do { found = try log.derivedState.topics.existingTopic(named: TopicName(self.topic)) } catch {
      throw ArchiveError("in the backup of \(time), \(error)")
    }
    let missing = outcome.missing.filter { found.partitions.contains($0.partition) }
    for range in missing { try Terminal.say("missing: \(range)") }
    guard missing.isEmpty || self.skipsMissing else {
      throw ArchiveError(
        "\(outcome.faults.joined(separator: "; ")). Put the objects back from the bucket's versions, or restore the topic's "
          + "other records with --skip-missing")
    }
    var options = MirrorOptions(name: Self.mirror, address: self.backup.archive.url, topics: .names([self.newName]))
    options.provesRights = false
    options.copiesDeletedTopics = true
    options.note = { Terminal.complain($0) }
    let source = StoredTopic(found, in: log, as: self.newName, clusterID: "backup of \(time)") { chunks in
      try await restore.remoteFiles.load(chunks, into: log.merged)
    }
    try await self.check(source, with: log.derivedState.schemas, target, options)
    _ = try await Copier(MirrorLink(source: source, target: target, options: options)).promote(
      quiet: .zero, timeout: nil)
    try Terminal.say("restored \(self.topic) as of \(time) into topic \(self.newName), which has no retention")
  }

  /// Reads all the topic's records, and throws unless the cluster would take them, and read them with their own schemas.
  private func check(
    _ source: StoredTopic, with table: SchemaTable, _ target: MirrorConnection, _ options: MirrorOptions
  ) async throws {
    @Sendable func refusal(_ problem: String) -> ArchiveError {
      ArchiveError("nothing was restored: topic \(self.topic): \(problem)")
    }
    let view = RegistryView(table, cache: SchemaCache()) { _, _ in true }
    let backup = ClusterRegistry { method, path, body in
      let request = try RegistryRequest(method: method, target: path, body: body)
      guard case .answer(let answer) = view.review(request) else {
        throw refusal("a backup's schemas can only be read")
      }
      return (answer.status, Array(answer.body.utf8))
    }.reader
    let inspector = SchemaInspector(source: backup, target.client, Self.remedies)
    var options = options
    if self.schemas != .ignoreSchemaIds { options.inspector = inspector }
    if let problem = try await MirrorLink(source: source, target: target, options: options).scanAllRecords() {
      throw refusal(problem)
    }
    var problem = await inspector.problem(of: self.newName, isNew: true)
    if self.schemas == .importSchemas, !inspector.missing.isEmpty {
      let ids = inspector.missing.flatMap { table.ids(of: $0) }
      let subjects = ids.compactMap { table.uses[$0]?.min()?.subject.text }
      let registry = ClusterRegistry(target.client)
      let plan = try await RegistryImport(
        from: backup, to: registry, select: { _ in subjects }, onlyAdds: true, progress: { _, _, _ in })
      try await SchemasImportCommand.copy(plan, to: registry, restoring: registry.reader.global(.mode))
      try Terminal.say("copied \(plan.missing.count.counting("schema version"))")
      problem = await inspector.problem(of: self.newName, isNew: true)
    }
    if let problem { throw refusal(problem) }
    guard self.schemas == nil, !inspector.missing.isEmpty else { return }
    throw refusal(
      "the cluster lacks the schemas \(inspector.missing.map(\.description).sorted().abridged) of its records: "
        + "\(Self.remedies.toImport). Otherwise, \(Self.remedies.toIgnore)")
  }
}
