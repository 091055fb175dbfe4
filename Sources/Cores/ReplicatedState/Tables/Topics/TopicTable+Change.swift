package import LogFormat

extension TopicTable {
  /// Checks a change without applying it. Only a change with the verdict `next` has an effect when it is applied.
  package func verdict(on change: TopicChange) -> TopicChange.Verdict {
    switch change {
    case .create(let id, let name, let partitions, let settings):
      guard name != .log else { return .refused(.reserved) }
      if let topic = topic(named: name) {
        let isSame = topic.partitions.count == partitions && topic.settings == settings
        return isSame ? .done : .refused(.exists(topic, partitions: partitions, settings: settings))
      }
      if let slot = topicIndex(of: id) { return .refused(.idTaken(id, by: topics[slot].name)) }
      return verdict(onPartitions: partitions, insteadOf: 0)
    case .alter(let id, let partitions, let settings):
      guard let topic = topic(id) else { return .refused(.unknownID(id)) }
      let count = topic.partitions.count
      guard let partitions, partitions != count else {
        return settings == nil || settings == topic.settings ? .done : .next
      }
      guard !(1..<count ~= partitions) else { return .refused(.fewerPartitions(topic, wanted: partitions)) }
      return verdict(onPartitions: partitions, insteadOf: count)
    case .delete(let id): return topicIndex(of: id) == nil ? .done : .next
    case .softDelete(let id): return topic(id) == nil ? .done : .next
    case .undelete(let id, let name):
      guard let slot = topicIndex(of: id) else { return .refused(.unknownID(id)) }
      guard name != .log else { return .refused(.reserved) }
      let topic = topics[slot]
      guard topic.deletedAt != nil else { return topic.name == name ? .done : .refused(.idTaken(id, by: topic.name)) }
      return self.topic(named: name).map {
        .refused(.exists($0, partitions: topic.partitions.count, settings: topic.settings))
      } ?? .next
    case .moveStarts(let log, let index, let starts): return verdict(onStarts: starts, log, index)
    }
  }

  private func verdict(onPartitions wanted: Int, insteadOf count: Int) -> TopicChange.Verdict {
    guard 1...Self.maximumPartitionsOfTopic ~= wanted else { return .refused(.partitionsOfTopic(wanted)) }
    let sum = rows.count + wanted - count
    guard sum <= Self.maximumPartitions else { return .refused(.partitionsOfCluster(sum)) }
    guard wanted - count <= UInt32.max - nextNumber.rawValue else { return .refused(.numbersUsedUp) }
    return .next
  }

  private func verdict(
    onStarts starts: [PartitionNumber: Offset], _ log: Offset, _ index: LogIndex
  ) -> TopicChange.Verdict {
    var verdict = log > logStart || index > neededFrom ? TopicChange.Verdict.next : .done
    for (number, start) in starts.sorted(by: { $0.key < $1.key }) {
      guard number != .log, number < nextNumber else { return .refused(.unknownPartition(number)) }
      // Its topic may have been deleted since somebody looked at what can go.
      guard let partition = partition(number) else { continue }
      guard start <= partition.nextOffset else {
        return .refused(.startPastEnd(number, start: start, end: partition.nextOffset))
      }
      if start > partition.startOffset { verdict = .next }
    }
    return verdict
  }

  /// Every replica does this when the entry is appended. What has another verdict than `next` changes nothing.
  ///
  /// - Parameter time: of the entry; only a soft deletion keeps it.
  package mutating func apply(_ change: TopicChange, at time: Timestamp = Timestamp(microseconds: 0)) {
    guard case .next = verdict(on: change) else { return }
    switch change {
    case .create(let id, let name, let partitions, let settings):
      let slot = topics.count
      let numbers = addRows(partitions, topic: slot)
      byName.insert(UInt32(slot), at: indexByName(of: name))
      byID.insert(UInt32(slot), at: indexByID(of: id))
      topics.append(Topic(id: id, name: name, partitions: Topic.Partitions(numbers), settings: settings))
    case .alter(let id, let partitions, let settings):
      guard let slot = topicIndex(of: id) else { return }
      var topic = topics[slot]
      if let partitions {
        topic.partitions.append(contentsOf: addRows(partitions - topic.partitions.count, topic: slot))
      }
      topic.settings = settings ?? topic.settings
      topics[slot] = topic
    case .delete(let id):
      if let slot = topicIndex(of: id) { remove(topicAt: slot) }
    case .softDelete(let id):
      guard let slot = topicIndex(of: id) else { return }
      byName.remove(at: indexByName(of: topics[slot].name))
      topics[slot].deletedAt = time
      byDeletion.insert(UInt32(slot), at: indexByDeletion(of: slot))
    case .undelete(let id, let name):
      guard let slot = topicIndex(of: id) else { return }
      byName.insert(UInt32(slot), at: indexByName(of: name))
      byDeletion.remove(at: indexByDeletion(of: slot))
      topics[slot].name = name
      topics[slot].deletedAt = nil
    case .moveStarts(let log, let index, let starts):
      logStart = max(logStart, log)
      neededFrom = max(neededFrom, index)
      for (number, start) in starts {
        guard let slot = rowIndex(of: number) else { continue }
        rows[slot].partition.startOffset = max(rows[slot].partition.startOffset, start)
      }
    }
  }

  private mutating func addRows(_ count: Int, topic: Int) -> [PartitionNumber] {
    let numbers = (0..<UInt32(count)).map { PartitionNumber(nextNumber.rawValue + $0) }
    for number in numbers { rows.append(Row(partition: TopicPartition(number), topic: UInt32(topic))) }
    nextNumber = PartitionNumber(nextNumber.rawValue + UInt32(count))
    return numbers
  }

  /// In time that grows with the table, for which all else is faster.
  private mutating func remove(topicAt removed: Int) {
    func moved(_ slot: UInt32) -> UInt32? {
      slot == removed ? nil : slot > removed ? slot - 1 : slot
    }
    byName = byName.compactMap(moved)
    byID = byID.compactMap(moved)
    byDeletion = byDeletion.compactMap(moved)
    topics.remove(at: removed)
    var kept = ChunkedArray<Row>()
    for row in rows { if let topic = moved(row.topic) { kept.append(Row(partition: row.partition, topic: topic)) } }
    rows = kept
  }
}
