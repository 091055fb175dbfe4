import FoundationEssentials
import NIOCore
import ProgLogAPI
import RPCServer
import SwiftProtobuf

@testable import ProgLogClient

/// A topic in memory.
struct FakeTopic {
  struct Partition {
    /// The offset of the first record.
    var start: UInt64 = 0
    var records: [Log_V2_Record] = []
    var producers: [UInt64: FakeTopicProducer] = [:]

    var range: Range<UInt64> { self.start..<(self.start + UInt64(self.records.count)) }
  }

  var id = "1"
  var partitions: [Partition]
  var settings = Proglog_Admin_V1_TopicSettings()

  init(partitions: Int) {
    self.partitions = Array(repeating: Partition(), count: partitions)
  }

  /// The values of each partition.
  var texts: [[String]] {
    self.partitions.map { $0.records.map { String(decoding: $0.value, as: UTF8.self) } }
  }

  func description(name: String) -> Proglog_Admin_V1_Topic {
    var topic = Proglog_Admin_V1_Topic()
    (topic.name, topic.id, topic.settings) = (name, self.id, self.settings)
    topic.partitions = self.partitions.enumerated().map { number, partition in
      var message = Proglog_Admin_V1_Topic.Partition()
      message.partition = UInt32(number)
      (message.startOffset, message.endOffset) = (partition.range.lowerBound, partition.range.upperBound)
      message.appendedBytes = UInt64(partition.records.reduce(0) { $0 + $1.value.count })
      return message
    }
    return topic
  }
}

/// The batches of a producer in one partition, by the sequence of their first records.
struct FakeTopicProducer {
  var epoch: UInt32
  var next: UInt32
  var batches: [UInt32: (offset: UInt64, count: Int)] = [:]
}

extension FakeLog {
  /// Appends records as if somebody else had.
  func append(_ values: [String], to topic: String, partition: Int) {
    self.update { state in
      for value in values { state.topics[topic]?.partitions[partition].append(Data(value.utf8)) }
    }
  }

  func topicMethods(of node: Int) -> [RPCMethod] {
    let log = "/log.v2.Log/"
    let topics = "/proglog.admin.v1.Topics/"
    return [
      self.unary("TopicProduce", node, path: log + "Produce") { (request: Log_V2_ProduceRequest) in
        try self.answer(request, node: node)
      },
      self.unary("Append", node, path: log + "Append") { (request: Log_V2_AppendRequest) in
        Log_V2_AppendResponse.with { $0.offsets = request.partitions.map(\.expectedEndOffset) }
      },
      self.failing(
        "TopicProduceStream", node,
        RPCMethod(log + "ProduceStream") { call in
          ProduceStreamCall(log: self, node: node, call: call) { try self.answer($0, node: node) }
        }),
      self.failing(
        "TopicConsumeStream", node,
        .serverStreaming(log + "ConsumeStream") { self.streamTopic($0, $1, node: node) }),
      self.unary("TopicFindOffset", node, path: log + "FindOffset") { (request: Log_V2_FindOffsetRequest) in
        let partition = try self.state.partition(request.partition, in: request.topic)
        var answer = Log_V2_FindOffsetResponse()
        (answer.startOffset, answer.endOffset) = (partition.range.lowerBound, partition.range.upperBound)
        let place = partition.records.firstIndex { $0.timestampMilliseconds >= request.timeMilliseconds }
        answer.offset = partition.start + UInt64(place ?? partition.records.count)
        return answer
      },
      self.unary("ListTopics", node, path: topics + "ListTopics") { (request: Proglog_Admin_V1_ListTopicsRequest) in
        let state = self.state
        var answer = Proglog_Admin_V1_ListTopicsResponse()
        for name in request.names.isEmpty ? state.topics.keys.sorted() : request.names {
          answer.topics.append(try state.topic(name).description(name: name))
        }
        return answer
      },
      self.change("CreateTopic", node) { (request: Proglog_Admin_V1_CreateTopicRequest, state) in
        let topic = state.topics[request.name] ?? FakeTopic(partitions: Int(max(1, request.partitions)))
        state.topics[request.name] = topic
        state.topics[request.name]?.settings = request.settings
        var answer = Proglog_Admin_V1_CreateTopicResponse()
        answer.topic = topic.description(name: request.name)
        return answer
      },
      self.change("AlterTopic", node) { (request: Proglog_Admin_V1_AlterTopicRequest, state) in
        var topic = try state.topic(request.name)
        while topic.partitions.count < request.partitions { topic.partitions.append(.init()) }
        if request.hasSettings { topic.settings = request.settings }
        state.topics[request.name] = topic
        var answer = Proglog_Admin_V1_AlterTopicResponse()
        answer.topic = topic.description(name: request.name)
        return answer
      },
      self.change("DeleteTopic", node) { (request: Proglog_Admin_V1_DeleteTopicRequest, state) in
        if request.id.isEmpty || state.topics[request.name]?.id == request.id { state.topics[request.name] = nil }
        return Proglog_Admin_V1_DeleteTopicResponse()
      },
    ]
  }

  /// A change that only the leader makes. Its answer may be lost, as ordered.
  private func change<Request: SwiftProtobuf.Message, Response: SwiftProtobuf.Message>(
    _ name: String, _ node: Int, _ body: @escaping @Sendable (Request, inout State) throws -> Response
  ) -> RPCMethod {
    self.unary(name, node, path: "/proglog.admin.v1.Topics/\(name)") { (request: Request) in
      try self.update { state -> Result<Response, RPCStatus> in
        guard state.leader == node else {
          return .failure(Self.notLeader(state.leader.map { state.addresses[$0] }))
        }
        do {
          let answer = try body(request, &state)
          guard state.lostAnswers == 0 else {
            state.lostAnswers -= 1
            return .failure(Self.goingAway)
          }
          return .success(answer)
        } catch {
          return .failure(RPCStatus(error))
        }
      }.get()
    }
  }

  private func answer(_ request: Log_V2_ProduceRequest, node: Int) throws -> Log_V2_ProduceResponse {
    try self.update { state -> Result<Log_V2_ProduceResponse, RPCStatus> in
      guard state.leader == node else { return .failure(Self.notLeader(state.leader.map { state.addresses[$0] })) }
      do {
        var partition = try state.partition(request.partition, in: request.topic)
        if request.records.contains(where: { $0.value.count > Self.maximumRecordBytes }) {
          throw RPCStatus(.invalidArgument, "too large", reason: "RECORD_TOO_LARGE", [:])
        }
        var place = Log_V2_ProduceResponse.Place()
        (place.partition, place.count) = (request.partition, UInt32(request.records.count))
        var answer = Log_V2_ProduceResponse()
        if let offset = try partition.offsetOfDuplicate(request.producer, count: request.records.count) {
          (place.offset, answer.isDuplicate) = (offset, true)
          state.duplicates += 1
        } else {
          place.offset = partition.range.upperBound
          for record in request.records { partition.append(record) }
          state.batches += 1
        }
        state.topics[request.topic]?.partitions[Int(request.partition)] = partition
        answer.places = [place]
        if state.lostAnswers > 0 {
          state.lostAnswers -= 1
          throw Self.goingAway
        }
        return .success(answer)
      } catch {
        return .failure(RPCStatus(error))
      }
    }.get()
  }

  private func streamTopic(_ bytes: ByteBuffer, _ call: RPCCall, node: Int) {
    let request: Log_V2_ConsumeRequest
    do {
      request = try Log_V2_ConsumeRequest(bytes)
    } catch {
      return call.finish(RPCStatus(error))
    }
    var next = request.offset
    var sent = 0
    let step: Step = {
      if !call.isEnded, self.state.down.contains(node) { call.finish(Self.goingAway) }
      do {
        while !call.isEnded, call.isWritable {
          let partition = try self.state.partition(request.partition, in: request.topic)
          if next == partition.range.upperBound { break }
          guard partition.range.contains(next) else { throw Self.outOfRange(next, partition.range) }
          // Two records at most, so that there are several messages.
          let first = Int(next - partition.start)
          let end = min(partition.records.count, first + min(2, Int(max(1, request.maxRecords))))
          var answer = Log_V2_ConsumeResponse()
          answer.records = Array(partition.records[first..<end])
          next += UInt64(end - first)
          (answer.nextOffset, answer.endOffset) = (next, partition.range.upperBound)
          call.send(try ByteBuffer(answer))
          sent += 1
          if self.breaks(after: sent) { call.finish(Self.goingAway) }
        }
      } catch {
        call.finish(RPCStatus(error))
      }
      return call.isEnded
    }
    call.onWritabilityChange = { _ = step() }
    self.onEveryChange(step)
  }
}

extension FakeTopic.Partition {
  mutating func append(_ value: Data) {
    var record = Log_V2_Record()
    record.value = value
    self.append(record)
  }

  /// A record that brings no time gets that of its offset, in seconds.
  fileprivate mutating func append(_ record: Log_V2_Record) {
    var record = record
    record.offset = self.range.upperBound
    if !record.hasTimestampMilliseconds { record.timestampMilliseconds = Int64(record.offset) * 1_000 }
    self.records.append(record)
  }

  /// As a leader decides by what it remembers: where a batch is that is there already; `nil`: it is the next one.
  fileprivate mutating func offsetOfDuplicate(_ stamp: Log_V2_Producer, count: Int) throws -> UInt64? {
    var producer =
      self.producers[stamp.id] ?? FakeTopicProducer(epoch: stamp.epoch, next: stamp.sequence)
    if stamp.epoch < producer.epoch {
      throw RPCStatus(.failedPrecondition, "fenced", reason: "PRODUCER_FENCED", [:])
    }
    if stamp.epoch > producer.epoch { producer = FakeTopicProducer(epoch: stamp.epoch, next: 0) }
    if let known = producer.batches[stamp.sequence], known.count == count { return known.offset }
    guard stamp.sequence == producer.next else {
      throw RPCStatus(.aborted, "gap", reason: "SEQUENCE_GAP", ["expected": "\(producer.next)"])
    }
    producer.batches[stamp.sequence] = (self.range.upperBound, count)
    producer.next += UInt32(count)
    self.producers[stamp.id] = producer
    return nil
  }
}

extension FakeLog.State {
  fileprivate func topic(_ name: String) throws -> FakeTopic {
    guard let topic = self.topics[name] else {
      throw RPCStatus(.notFound, "there is no topic \"\(name)\"", reason: "UNKNOWN_TOPIC", ["topic": name])
    }
    return topic
  }

  fileprivate func partition(_ number: UInt32, in topic: String) throws -> FakeTopic.Partition {
    let partitions = try self.topic(topic).partitions
    guard partitions.indices.contains(Int(number)) else {
      throw RPCStatus(.notFound, "topic \"\(topic)\" has no partition \(number)", reason: "UNKNOWN_PARTITION", [:])
    }
    return partitions[Int(number)]
  }
}
