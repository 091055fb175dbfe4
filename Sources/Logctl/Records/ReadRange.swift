import ArgumentParser
import FoundationEssentials
import ProgLogClient

/// The records of each partition that a command reads.
struct ReadRange: Equatable {
  var from = ConsumePosition.earliest
  /// More than 0: start this many offsets before the end instead.
  var last: UInt64 = 0
  /// The first position that is not read.
  var until: ConsumePosition?
  var follow = false
  var limit: UInt64?

  /// Takes in a value of `-o`, as kcat and rpk write them.
  mutating func apply(offset text: String) throws(ValidationError) {
    if text.hasPrefix("e@") { return try self.end(at: Self.time(text.dropFirst(2))) }
    if text.hasPrefix("s@") { return try self.start(at: Self.time(text.dropFirst(2))) }
    if text.hasPrefix("@") {
      do { return try self.start(at: Self.time(text.dropFirst())) } catch {
        // Times have colons of their own, so rpk's @START:END cannot be split.
        throw text.contains(":") ? ValidationError("\(error); for a range of times, add --until-time") : error
      }
    }
    let parts = text.split(separator: ":", maxSplits: 1, omittingEmptySubsequences: false).map(String.init)
    if parts[0].hasPrefix("-"), let count = UInt64(parts[0].dropFirst()) {
      try self.start(at: .latest)
      self.last = count
    } else if parts[0].hasPrefix("+") {
      throw ValidationError("-o does not count from a partition's start: give the offset, which 'logctl offsets' shows")
    } else if !parts[0].isEmpty || parts.count == 1 {
      try self.start(at: ConsumePosition(argument: parts[0]))
    }
    if parts.count == 2, !parts[1].isEmpty { try self.end(at: ConsumePosition(argument: parts[1])) }
  }

  private mutating func start(at position: ConsumePosition) throws(ValidationError) {
    guard self.from == .earliest else { throw ValidationError("give one start: --from, --from-time or -o") }
    self.from = position
  }

  mutating func end(at position: ConsumePosition) throws(ValidationError) {
    guard self.until == nil else { throw ValidationError("give one end: --until, --until-time or -o") }
    self.until = position
  }

  /// Milliseconds since 1970, or seconds if there are ten digits as for rpk, or a ``PointInTime``.
  private static func time(_ text: Substring) throws(ValidationError) -> ConsumePosition {
    guard let number = UInt64(text) else { return .time(try PointInTime(argument: String(text)).date) }
    return .time(Date(timeIntervalSince1970: Double(number) / (text.count == 10 ? 1 : 1_000)))
  }

  func validate() throws(ValidationError) {
    switch (self.from, self.until) {
    case (_, .time?) where self.follow:
      throw ValidationError("--follow cannot wait for a time: leave it out, or end at an offset with --until")
    case (.offset(let start), .offset(let end)?) where end < start:
      throw ValidationError("the end, \(end), is before the start, \(start): swap them")
    case (.time(let start), .time(let end)?) where end < start:
      throw ValidationError("the end is before the start: swap the two times")
    default: break
    }
  }

  /// The records of the topic `log`, without keys.
  func records(_ client: ProgLogClient) async throws -> Consumer {
    guard self.last > 0 || self.until != nil else {
      return client.consume(from: self.from, follow: self.follow, limit: self.limit)
    }
    let log = try PartitionExtents(of: logTopic, [await client.offsets()], only: nil)
    let start = try await (self.last > 0 ? self.newest(of: log) : log.offsets(at: self.from, client))[0] ?? 0
    var limit = self.limit
    // Every offset of this topic has a record.
    if let until = self.until, let end = try await log.offsets(at: until, client)[0] {
      limit = min(limit ?? .max, end - min(start, end))
    }
    return client.consume(from: .offset(start), follow: self.follow, limit: limit)
  }

  /// - Parameter partition: nil: all.
  func records(of topic: String, partition: UInt32?, _ client: ProgLogClient) async throws -> TopicConsumer {
    var starts: [Int: UInt64] = [:]
    if self.last > 0 || self.until != nil {
      let extents = try PartitionExtents(of: topic, await client.offsets(topic: topic), only: partition)
      if self.last > 0 { starts = self.newest(of: extents) }
      if let until = self.until {
        return client.consume(
          topic: topic, from: self.from, continuing: starts, before: try await extents.offsets(at: until, client),
          follow: self.follow, limit: self.limit)
      }
    }
    guard let partition = partition.map({ Int($0) }) else {
      return client.consume(topic: topic, from: self.from, continuing: starts, follow: self.follow, limit: self.limit)
    }
    return client.consume(
      topic: topic, partition: partition, from: starts[partition].map { .offset($0) } ?? self.from, follow: self.follow,
      limit: self.limit)
  }

  /// The oldest of the newest records that are wanted, by partition.
  private func newest(of extents: PartitionExtents) -> [Int: UInt64] {
    extents.ranges.mapValues { $0.upperBound - min(self.last, $0.upperBound - $0.lowerBound) }
  }
}
