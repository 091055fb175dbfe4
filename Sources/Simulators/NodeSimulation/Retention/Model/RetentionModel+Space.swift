/// The promises of docs/using/retention.md about disk space.
extension RetentionModel {
  struct UsedSpace {
    var fullestDisk = 0
    var archivedFiles = 0
  }

  /// A node uses up to one and a half times the retained data, plus this many segments.
  private static let spareSegments = 4

  mutating func append(compressed contents: [RecordContent], bytes: Int, to topic: Int, partition: Int) {
    let batch = ModelRecord.Batch(
      first: self.contents.topics[topic].partitions[partition].count, count: contents.count, bytes: bytes)
    for content in contents {
      let place = append(content, to: topic, partition: partition)
      self[place].batch = batch
    }
  }

  /// The most that these records take, as their producers have compressed them. A batch counts whole while it has one
  /// of them.
  func mostBytes(of places: [RecordPlace]) -> Int {
    var counted = Set<RecordPlace>()
    return places.reduce(0) { sum, place in
      let record = self[place]
      guard let batch = record.batch else { return sum + record.content.bytes + Self.overheadBytes }
      let isNew = counted.insert(RecordPlace(topic: place.topic, partition: place.partition, offset: batch.first))
        .inserted
      return sum + (isNew ? batch.bytes + Self.overheadBytes : 0)
    }
  }

  /// Returns the finding if a quiet cluster takes more space than its records need.
  func surplus(in used: UsedSpace) -> RetentionFinding? {
    let changes = contents.topics.flatMap { topic in
      [topic.changedAt] + topic.partitions.joined().flatMap { [$0.latest, $0.goneAt].compactMap(\.self) }
    }
    // The passing of time does not count while a member is down, or while the clocks are behind.
    func isQuiet(for duration: Duration) -> Bool {
      (changes + [time.startedAt]).allSatisfy { isOverdue(duration, since: $0) }
    }
    let retained = mostBytes(of: (topics(.live) + topics(.deleted)).flatMap(places))
    let allowed = retained * 3 / 2 + Self.spareSegments * rules.segmentBytes
    if used.fullestDisk > allowed, isQuiet(for: .zero) {
      return RetentionFinding("a disk holds little more than its records", "\(used.fullestDisk) bytes hold \(retained)")
    }
    guard let retention = rules.archiveRetention, used.archivedFiles > allowed,
      isQuiet(for: retention + rules.erasureMargin)
    else { return nil }
    return RetentionFinding(
      "the archive holds little more than its records", "\(used.archivedFiles) bytes hold \(retained)")
  }
}
