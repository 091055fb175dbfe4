import Broker
import KafkaProtocol
import NIOCore

extension KafkaAPI {
  /// Whether its messages are decoded and encoded on the event loop whatever their size: records must not wait behind listings.
  var carriesRecords: Bool { self == .produce || self == .fetch }
}

/// For answers whose work grows with a table or with the request.
extension KafkaCall {
  /// Makes and encodes the answer on another thread if there are many rows.
  func answer<Request: KafkaRequest, Snapshot: Sendable>(
    _ request: Request.Type, rows: Int, from snapshot: @escaping () -> Snapshot,
    _ response: @escaping @Sendable (Snapshot) -> Request.Response
  ) {
    work.compute(rows: rows, from: snapshot) { [header] in
      Request.frame(response($0), to: header)
    } then: {
      self.send($0)
    }
  }

  func answer<Request: KafkaRequest>(
    _ request: Request.Type, rows: Int, _ response: @escaping @Sendable () -> Request.Response
  ) {
    answer(request, rows: rows, from: {}, { _ in response() })
  }

  /// Goes through the first part with each key. By naming one large thing again and again, a small request could ask for gigabytes.
  func mapDistinct<Part, Key: Hashable, Outcome>(
    _ parts: [Part], by key: @escaping (Part) -> Key, rows: (Outcome) -> Int = { _ in 1 },
    _ transform: @escaping (Part) -> Outcome, then completion: @escaping ([Outcome]) -> Void
  ) {
    var seen = Set<Key>(minimumCapacity: parts.count)
    work.compactMap(parts, rows: rows, { seen.insert(key($0)).inserted ? transform($0) : nil }, then: completion)
  }

  /// - Parameter transform: gets the name of the partition's topic too.
  func mapPartitions<Part, Outcome>(
    _ topics: [TopicPartitions<Part>], _ transform: @escaping (String, Part) -> Outcome,
    then completion: @escaping ([TopicPartitions<Outcome>]) -> Void
  ) {
    let parts = topics.lazy.flatMap { topic in topic.partitions.lazy.map { (topic.name, $0) } }
    work.compactMap(parts) { name, part -> Outcome? in
      transform(name, part)
    } then: { outcomes in
      var rest = outcomes[...]
      completion(topics.map { $0.map { _ in rest.removeFirst() } })
    }
  }
}

extension Array {
  func partitionCount<Part>() -> Int where Element == TopicPartitions<Part> { reduce(0) { $0 + $1.partitions.count } }
}
