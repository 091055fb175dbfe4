import CommitLog
import NIOCore

/// Finds what a request names: a topic, and a partition of it.
struct TopicDirectory: Sendable {
  let log: any RecordLog
  let topics: any TopicLog
  /// Creates a missing topic that is appended to; nil: that is an error.
  var autoCreator: TopicAutoCreator?

  /// What a request can be about.
  enum Found {
    /// Topic `log`, which is older than the others.
    case log
    case topic(Topic)
  }

  /// Calls `next` once, on the log's event loop. That a topic is missing is only said when this node has all that the leader had: it may have
  /// been created a moment ago.
  func find(_ name: String, _ next: @escaping (Result<Found, TopicLookupError>) -> Void) {
    let parsed: TopicName
    do throws(TopicNameError) { parsed = try TopicName(name) } catch { return next(.failure(.invalidName(error))) }
    if parsed == .log { return next(.success(.log)) }
    if let topic = topics.topics?.topic(named: parsed) { return next(.success(.topic(topic))) }
    topics.confirmEnd { result in
      if case .failure(let error) = result { return next(.failure(.unconfirmed(error))) }
      next(self.lookUp(parsed))
    }
  }

  /// As `find`, for a request that appends.
  func findOrCreate(_ name: String, _ next: @escaping (Result<Found, TopicLookupError>) -> Void) {
    guard let autoCreator else { return find(name, next) }
    find(name) { found in
      guard case .failure(.unknown(.unknownName(let missing, _))) = found, autoCreator.obstacle(to: missing) == nil
      else { return next(found) }
      autoCreator.create(missing, for: Caller(identity: nil, address: nil)) { find(name, next) }
    }
  }

  private func lookUp(_ name: TopicName) -> Result<Found, TopicLookupError> {
    guard let table = topics.topics else { return .failure(.unconfirmed(.noLeader)) }
    guard topics.clusterVersion >= .topics else { return .failure(.unsupported(topics.clusterVersion)) }
    do throws(TopicRefusal) { return .success(.topic(try table.existingTopic(named: name))) } catch {
      return .failure(.unknown(error))
    }
  }

  /// What to read a partition from.
  func reader(
    of place: UInt32, in found: Found, _ isolation: Isolation = .readCommitted
  ) throws(TopicLookupError) -> any PartitionReader {
    switch found {
    case .log:
      guard place == 0 else { throw .unknownPartition(place, topic: .log, count: 1) }
      return LogReader(log: log)
    case .topic(let topic):
      return TopicPartitionReader(log: topics, partition: try topic.partition(at: place), isolation: isolation)
    }
  }
}

extension Topic {
  /// - Parameter place: as users count: from 0 in each topic.
  func partition(at place: UInt32) throws(TopicLookupError) -> PartitionNumber {
    guard place < partitions.count else { throw .unknownPartition(place, topic: name, count: partitions.count) }
    return partitions[Int(place)]
  }
}

/// Why there is nothing to read from or to write to.
enum TopicLookupError: Error, Equatable {
  case invalidName(TopicNameError)
  case unknown(TopicRefusal)
  case unknownPartition(UInt32, topic: TopicName, count: Int)
  case unsupported(ClusterVersion)
  case unconfirmed(EndUnconfirmed)
}

extension TopicLookupError: CustomStringConvertible {
  var description: String {
    switch self {
    case .invalidName(let error): "topic: \(error)"
    case .unknown(let refusal): "\(refusal)"
    case .unknownPartition(let place, let topic, let count):
      "topic \"\(topic)\" has no partition \(place): "
        + (count == 1 ? "its only partition is 0" : "its partitions are 0 to \(count - 1)")
    case .unsupported(let version):
      "this cluster has version \(version), which has no topics but \"log\": once all its nodes run this release, raise it "
        + "with 'logctl cluster upgrade'"
    case .unconfirmed(let error): "\(error)"
    }
  }
}
