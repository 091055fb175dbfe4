import CommitLog
import NIOCore
import Telemetry

/// Where the records of a request went.
struct AppendedToTopic: Sendable {
  /// By their places in the topic, in that order.
  var places: [(partition: UInt32, offset: Offset, count: UInt32)]
  var isDuplicate: Bool
}

/// Why the records of a request were not appended.
enum TopicProduceError: Error {
  case lookup(TopicLookupError)
  /// Topic `log` has neither keys nor headers.
  case valuesOnly
  case log(ProduceError)
}

extension TopicProduceError: CustomStringConvertible {
  var description: String {
    switch self {
    case .lookup(let error): "\(error)"
    case .valuesOnly:
      "records of topic \"\(TopicName.log)\" have a value, and neither key nor headers, and its only partition is 0; "
        + "create another topic for these"
    case .log(let error): "\(error)"
    }
  }
}

extension TopicDirectory {
  typealias Completion = (Result<AppendedToTopic, TopicProduceError>) -> Void

  /// Appends what a request asks for. Both closures run on the log's event loop.
  ///
  /// - Parameters:
  ///   - user: the authenticated user, if the request has a producer.
  ///   - trace: the request's, if it is being traced.
  ///   - handedOver: runs once the log has the records or has refused them: what is appended from then on comes after them.
  func append(
    _ request: TopicMessages.ProduceRequest, by user: String? = nil, trace: TraceContext?,
    handedOver: @escaping () -> Void = {}, completion: @escaping Completion
  ) {
    findOrCreate(request.topic) { found in
      switch found {
      case .failure(let error): completion(.failure(.lookup(error)))
      case .success(.log): appendToLog(request, trace, completion)
      case .success(.topic(let topic)): append(request, to: topic, by: user, trace, completion)
      }
      handedOver()
    }
  }

  private func append(
    _ request: TopicMessages.ProduceRequest, to topic: Topic, by user: String?, _ trace: TraceContext?,
    _ completion: @escaping Completion
  ) {
    if topic.settings.needsKeys, request.records.contains(where: { $0.key == nil }) {
      return completion(.failure(.log(.keysMissing)))
    }
    let writes: [TopicWrite]
    do throws(TopicLookupError) {
      writes = try TopicWrite.writes(of: request, to: topic, by: user)
    } catch {
      return completion(.failure(.lookup(error)))
    }
    topics.produce(writes, trace: trace) { result in
      completion(result.map { AppendedToTopic($0, in: topic) }.mapError { .log($0) })
    }
  }

  /// Its records have a value only, so that every client of `log.v1` can read them.
  private func appendToLog(
    _ request: TopicMessages.ProduceRequest, _ trace: TraceContext?, _ completion: @escaping Completion
  ) {
    let values = request.records.compactMap { $0.key == nil && $0.headers.isEmpty ? $0.value : nil }
    guard values.count == request.records.count, request.partition ?? 0 == 0 else {
      return completion(.failure(.valuesOnly))
    }
    let numbered = request.producer.map { producer in
      ProduceContents.numbered(
        values,
        Producer(id: UInt64(producer.id), epoch: UInt16(producer.epoch), sequence: UInt64(producer.sequence)),
        isSingle: false)
    }
    log.append(numbered ?? .records(values), trace: trace) { result in
      completion(
        result.map { appended in
          AppendedToTopic(
            places: [(0, appended.place.offset, UInt32(values.count))], isDuplicate: appended.place.isDuplicate)
        }.mapError { .log($0) })
    }
  }
}

extension AppendedToTopic {
  fileprivate init(_ places: [AppendResult], in topic: Topic) {
    let numbered = places.map { place in
      // The topic had the partition when the records were written, and partitions are never taken away.
      (
        partition: UInt32(topic.partitions.firstIndex(of: place.partition) ?? 0), offset: place.offset,
        count: place.count
      )
    }
    self.init(
      places: numbered.sorted { $0.partition < $1.partition }, isDuplicate: places.contains(where: \.isDuplicate))
  }
}

extension TopicWrite {
  /// What goes to which partition: to the one that the request names, or by the keys.
  static func writes(
    of request: TopicMessages.ProduceRequest, to topic: Topic, by user: String? = nil
  ) throws(TopicLookupError) -> [TopicWrite] {
    if let place = request.partition {
      return [
        TopicWrite(
          partition: try topic.partition(at: place), records: request.records, producer: request.producer, user: user)
      ]
    }
    let count = topic.partitions.count
    if count == 1 { return [TopicWrite(partition: topic.partitions[0], records: request.records)] }
    let withoutKey = Int.random(in: 0..<count)
    let groups = Dictionary(grouping: request.records) { record in
      record.key.map { Partitioner.index(of: $0, among: count) } ?? withoutKey
    }
    return groups.map { TopicWrite(partition: topic.partitions[$0], records: $1) }
  }
}
