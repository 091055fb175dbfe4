import Foundation
import ProgLogClient

// The Swift examples of the README and of the DocC catalog, so that they are compiled. `DocumentationTests` keeps them equal to
// the pages, and `hack/test-package` compiles them in a package that sees only the public API.

private func bill(_ record: ConsumedRecord) async throws {}
private func send(_ address: [UInt8]?) async -> Bool { true }

enum DocumentationExamples {
  static func readme() async throws {
    let configuration = ClientConfiguration(seeds: [try NodeAddress(parsing: "127.0.0.1:8400")])
    try await ProgLogClient.withClient(configuration) { client in
      try await client.produce(TopicRecord(key: "customer-7", value: "1 lamp"), to: "orders")

      try await client.withConsumer(group: "billing", topics: ["orders"]) { consumer in
        for try await record in consumer { print(String(decoding: record.value ?? [], as: UTF8.self)) }
      }
    }
  }

  static func group(_ client: ProgLogClient) async throws {
    try await client.withConsumer(group: "billing", topics: ["orders"], follow: true) { consumer in
      for try await record in consumer {
        try await bill(record)
      }
    }
  }

  static func commitAndBreak(_ client: ProgLogClient) async throws {
    try await client.withConsumer(group: "billing", topics: ["orders"], follow: true) { consumer in
      for try await record in consumer {
        try await bill(record)
        if record.key == Array("last".utf8) {
          try await consumer.commit()
          break
        }
      }
    }
  }

  static func batches(_ client: ProgLogClient) async throws {
    var settings = GroupConfiguration()
    settings.batchRecords = 32
    try await client.withConsumer(group: "billing", topics: ["orders"], follow: true, configuration: settings) {
      for try await batch in $0.batches {
        try await withThrowingDiscardingTaskGroup { tasks in
          for record in batch { tasks.addTask { try await bill(record) } }
        }
      }
    }
  }

  static func oneRecord(_ client: ProgLogClient) async throws {
    let appended = try await client.produce(TopicRecord(key: "customer-7", value: "2 chairs"), to: "orders")
    print(appended.partition, appended.offset)
  }

  static func manyRecords(_ client: ProgLogClient) async throws {
    let producer = client.makeTopicProducer()
    var acknowledgements: [TopicAcknowledgement] = []
    for customer in 1...1_000 {
      let order = TopicRecord(key: "customer-\(customer)", value: "1 lamp")
      acknowledgements.append(try await producer.send(order, to: "orders"))
    }
    try await producer.close()
    for acknowledgement in acknowledgements { _ = try await acknowledgement.offset }
  }

  static func unknownOutcome(_ client: ProgLogClient) async throws {
    do {
      try await client.produce(TopicRecord(value: "1 table"), to: "orders")
    } catch ProgLogError.outcomeUnknown(_, let cause) {
      print("producing it again may duplicate it: \(cause)")
    }
  }

  static func connect() async throws {
    var configuration = ClientConfiguration(seeds: [try NodeAddress(parsing: "log-0.example.com:8400")])
    configuration.security = .tls(TLSFiles(authorities: "ca.pem", certificate: "ada.pem", privateKey: "ada-key.pem"))

    try await ProgLogClient.withClient(configuration) { client in
      for topic in try await client.topics() { print(topic.name, topic.partitions.count) }
    }
  }

  static func appendConditionally(_ client: ProgLogClient) async throws {
    var end = try await client.offsets(topic: "accounts", partition: 0).upperBound
    do {
      let ranges = try await client.append([
        PartitionAppend(topic: "accounts", partition: 0, expectedEnd: end, records: [TopicRecord(value: "paid 20")]),
        PartitionAppend(topic: "outbox", partition: 0, records: [TopicRecord(value: "send a receipt")]),
      ])
      end = ranges[0].upperBound
    } catch let error as UnexpectedEndError {
      print("read from \(end) to \(error.mismatches[0].actual), and decide again")
    }
  }

  static func work(_ client: ProgLogClient) async throws {
    while true {
      for job in try await client.receive(from: "emails") {
        do {
          if await send(job.value) {
            try await client.accept(job, producing: TopicRecord(value: "sent \(job.offset)"), to: "receipts")
          } else {
            try await client.release(job, after: .seconds(60))
          }
        } catch is QueueLockError {
          // If the job is unfinished, it is delivered again.
        }
      }
    }
  }

  static func fromTime(_ client: ProgLogClient) async throws {
    let anHourAgo = Date(timeIntervalSinceNow: -3_600)
    for try await record in client.consume(topic: "orders", from: .time(anHourAgo)) {
      print(record.partition, record.offset, String(decoding: record.value ?? [], as: UTF8.self))
    }
  }

  static func ownPosition(_ client: ProgLogClient) async throws {
    var next: [Int: UInt64] = [0: 1_204, 1: 977]
    for try await record in client.consume(topic: "orders", from: .earliest, continuing: next, follow: true) {
      try await bill(record)
      next[record.partition] = record.offset + 1
    }
  }
}
